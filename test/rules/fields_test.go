//go:build long

package rules

import (
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// maxWidth is the largest number of columns in a line of Go. A tab counts as 4 columns.
const maxWidth = 100

// maxQuoted is the largest number of columns that text in quotes counts with.
const maxQuoted = 20

func TestLinesFitTheScreen(t *testing.T) {
	sources(t, func(path, text string) {
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, ".pb.go") {
			return
		}
		for n, width := range wideLines(text) {
			t.Errorf("%s:%d has %d columns, more than %d", path, n, width, maxWidth)
		}
	})
}

// wideLines returns the width of each line that is too wide, by its number. Text in quotes is not
// broken, so it counts with at most maxQuoted columns. Lines inside of a raw string do not count.
func wideLines(text string) map[int]int {
	lines := strings.Split(text, "\n")
	widths := make([]int, len(lines)+1)
	for i, line := range lines {
		widths[i+1] = utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "    "))
	}
	fset := token.NewFileSet()
	file := fset.AddFile("", -1, len(text))
	var s scanner.Scanner
	s.Init(file, []byte(text), nil, scanner.ScanComments)
	for {
		pos, tok, literal := s.Scan()
		if tok == token.EOF {
			break
		}
		if tok != token.STRING {
			continue
		}
		first := file.Line(pos)
		if last := first + strings.Count(literal, "\n"); last > first {
			for n := first; n <= last; n++ {
				widths[n] = 0
			}
		} else if width := utf8.RuneCountInString(literal); width > maxQuoted {
			widths[first] -= width - maxQuoted
		}
	}
	wide := map[int]int{}
	for n, width := range widths {
		if width > maxWidth {
			wide[n] = width
		}
	}
	return wide
}

func TestWideLines(t *testing.T) {
	name := strings.Repeat("x", 60)
	require.Empty(t, wideLines("package p\n\nvar "+name+" = 1\n"))
	require.Equal(t, map[int]int{3: 127}, wideLines("package p\n\nvar "+name+" = "+name+"\n"))
	require.Empty(t, wideLines("package p\n\nvar a = \""+name+name+"\"\n"), "a long string")
	require.Empty(t, wideLines("package p\n\nvar a = `\n"+name+name+"\n`\n"), "a raw string")
	require.Len(t, wideLines("package p\n\n// "+name+name+"\n"), 1, "a comment")
}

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
