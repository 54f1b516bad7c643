package inspect

import (
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// Go's regular expressions read a text some ten times more slowly than indexFold does, if they
// ignore the case. So a search first looks for a text without which nothing can match.

// neededTexts returns patterns for indexFold, of which each match of an expression contains one.
// It returns nil if it knows none.
func neededTexts(re *syntax.Regexp) (texts []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if run := longestPlainRun(re.Rune); run != "" {
			return []string{run}
		}
	case syntax.OpCapture, syntax.OpPlus:
		return neededTexts(re.Sub[0])
	case syntax.OpRepeat:
		if re.Min > 0 {
			return neededTexts(re.Sub[0])
		}
	case syntax.OpConcat: // a match has all parts, and a longer text is rarer
		for _, part := range re.Sub {
			if needed := neededTexts(part); shortest(needed) > shortest(texts) {
				texts = needed
			}
		}
	case syntax.OpAlternate:
		for _, choice := range re.Sub {
			needed := neededTexts(choice)
			if needed == nil {
				return nil
			}
			texts = append(texts, needed...)
		}
	default: // it may match without any text, or with too many
	}
	return texts
}

// shortest returns the length of the shortest text, or 0 without one.
func shortest(texts []string) int {
	if len(texts) == 0 {
		return 0
	}
	return len(slices.MinFunc(texts, func(a, b string) int { return len(a) - len(b) }))
}

// longestPlainRun returns the longest part of a literal that indexFold finds in all its forms.
func longestPlainRun(literal []rune) string {
	var longest, run []byte
	for _, r := range literal {
		switch {
		case !isPlain(r):
			run = nil
		case r < utf8.RuneSelf:
			run = append(run, byte(unicode.ToLower(r)))
		default:
			run = utf8.AppendRune(run, r)
		}
		if len(run) > len(longest) {
			longest = run
		}
	}
	return string(longest)
}

// isPlain reports whether a character has one form, or only forms in ASCII. The letters k and s do
// not: they also match the Kelvin sign and the long s.
func isPlain(r rune) bool {
	if r == utf8.RuneError || !utf8.ValidRune(r) {
		return false // it also matches bytes that are not UTF-8
	}
	for form := unicode.SimpleFold(r); form != r; form = unicode.SimpleFold(form) {
		if max(r, form) >= utf8.RuneSelf {
			return false
		}
	}
	return true
}
