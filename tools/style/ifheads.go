package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
)

// outcomeName matches the usual names of a result that says whether a call has worked.
var outcomeName = regexp.MustCompile(`^(ok|found|.*[eE]rr)$`)

// allowedHead accepts Go's two idioms: a declaration, and the assignment of an error or an "ok"
// that the condition tests.
func allowedHead(s *ast.IfStmt) bool {
	assign, ok := s.Init.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assign.Tok == token.DEFINE {
		return true
	}
	outcome := types.ExprString(assign.Lhs[len(assign.Lhs)-1])
	if len(assign.Rhs) != 1 || !outcomeName.MatchString(outcome) {
		return false
	}
	for node := range ast.Preorder(s.Cond) {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == outcome {
			return true
		}
	}
	return false
}
