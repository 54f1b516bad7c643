//go:build long

package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Tests may be shorter: their tables have no comments.
func TestOneFieldPerLine(t *testing.T) {
	sources(t, func(path, text string) {
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(file) {
			if s, ok := n.(*ast.StructType); ok {
				for _, f := range s.Fields.List {
					if len(f.Names) > 1 {
						t.Errorf("%s: several fields in one line", fset.Position(f.Pos()))
					}
				}
			}
		}
	})
}
