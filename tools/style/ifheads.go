package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// sideEffect is a statement in the head of an if that should have its own line.
type sideEffect struct {
	file      string
	line      int
	statement string
}

func sideEffects(name string, source []byte) ([]sideEffect, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, source,
		parser.SkipObjectResolution|parser.ParseComments)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	var effects []sideEffect
	for node := range ast.Preorder(file) {
		s, ok := node.(*ast.IfStmt)
		if !ok || s.Init == nil || allowedHead(s) {
			continue
		}
		from, to := fset.Position(s.Init.Pos()), fset.Position(s.Init.End())
		words := strings.Fields(string(source[from.Offset:to.Offset]))
		effects = append(effects, sideEffect{name, from.Line, strings.Join(words, " ")})
	}
	return effects, nil
}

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

// added returns the side effects that are new. Each old one excuses one equal statement. It does
// so in its own file first, so that the report names a copy and not its original.
func added(before, after []sideEffect) []sideEffect {
	before, after = slices.Clone(before), slices.Clone(after)
	for _, moved := range []bool{false, true} {
		var unmatched []sideEffect
		for _, e := range after {
			i := slices.IndexFunc(before, func(old sideEffect) bool {
				return old.statement == e.statement && (moved || old.file == e.file)
			})
			if i < 0 {
				unmatched = append(unmatched, e)
				continue
			}
			before = slices.Delete(before, i, i+1)
		}
		after = unmatched
	}
	return after
}
