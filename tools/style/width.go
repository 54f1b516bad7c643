package main

import (
	"fmt"
	"go/scanner"
	"go/token"
	"strings"
	"unicode/utf8"
)

// maxWidth is the largest number of columns in a line of Go. A tab counts as 4 columns.
const maxWidth = 100

// maxQuoted is the largest number of columns that text in quotes counts with.
const maxQuoted = 20

// wideLines returns the lines that are too wide. Text in quotes is not broken, so it counts with
// at most maxQuoted columns. Lines inside of a raw string do not count.
func wideLines(name, text string) []finding {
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

	var wide []finding
	for n, width := range widths {
		if width > maxWidth {
			advice := fmt.Sprintf("the line has %d columns, more than %d", width, maxWidth)
			wide = append(wide, finding{name, n, lines[n-1], advice})
		}
	}
	return wide
}
