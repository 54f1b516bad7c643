package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// finding is a piece of code that breaks a rule.
type finding struct {
	file   string
	line   int
	code   string // tells an old finding from a new one
	advice string
}

func (f finding) String() string { return fmt.Sprintf("%s:%d: %s", f.file, f.line, f.advice) }

// check applies all rules to a file.
func check(name string, source []byte) ([]finding, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, source,
		parser.SkipObjectResolution|parser.ParseComments)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}

	found := wideLines(name, string(source))
	report := func(node ast.Node, advice string) {
		from, to := fset.Position(node.Pos()), fset.Position(node.End())
		code := strings.Join(strings.Fields(string(source[from.Offset:to.Offset])), " ")
		found = append(found, finding{name, from.Line, code, fmt.Sprintf(advice, code)})
	}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.IfStmt:
			if node.Init != nil && !allowedHead(node) {
				report(node.Init, "give `%s` its own line before the if")
			}
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{node.X, node.Y} {
				inner, ok := operand.(*ast.BinaryExpr)
				if ok && node.Op == token.LOR && inner.Op == token.LAND {
					report(inner, "put brackets around `%s`, because it stands beside ||")
				}
			}
		}
	}
	return found, nil
}

// added returns the findings that are new. Each old one excuses one equal finding. It does
// so in its own file first, so that the report names a copy and not its original.
func added(before, after []finding) []finding {
	before, after = slices.Clone(before), slices.Clone(after)
	for _, moved := range []bool{false, true} {
		var unmatched []finding
		for _, e := range after {
			i := slices.IndexFunc(before, func(old finding) bool {
				return old.code == e.code && (moved || old.file == e.file)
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
