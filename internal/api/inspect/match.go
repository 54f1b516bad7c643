package inspect

import (
	"context"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
)

const (
	maxPattern = 1000 // bytes
	maxProgram = 5000 // instructions of a regular expression
	// A match takes up to one step for each instruction and byte. After quickMatch steps, which are
	// some milliseconds, it looks at its context.
	quickMatch = 1 << 20
)

// matcher returns a function that finds the first match in a text, or -1. After ctx has ended, its
// result has no meaning.
func matcher(ctx context.Context, q *inspectpb.SearchRequest) (func(string) int, error) {
	pattern := q.Text
	switch {
	case pattern == "":
		return nil, status.Error(codes.InvalidArgument, "cairn: the search has no text")
	case len(pattern) > maxPattern:
		return nil, status.Errorf(codes.InvalidArgument,
			"cairn: the text of a search has at most %d bytes", maxPattern)
	case !q.Regexp && isASCII(pattern):
		return textMatcher(ctx, strings.ToLower(pattern)), nil
	case !q.Regexp:
		pattern = regexp.QuoteMeta(pattern)
	}
	find, err := regexpMatcher(ctx, "(?i)"+pattern)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "cairn: %v",
			strings.ToValidUTF8(err.Error(), "?"))
	}
	return find, nil
}

func textMatcher(ctx context.Context, pattern string) func(string) int {
	piece := quickMatch / len(pattern)
	return func(s string) int {
		for at := 0; at < len(s) && ctx.Err() == nil; at += piece {
			if i := indexFold(s[at:min(len(s), at+piece+len(pattern))], pattern); i >= 0 {
				return at + i
			}
		}
		return -1
	}
}

func regexpMatcher(ctx context.Context, pattern string) (func(string) int, error) {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	size := programSize(tree)
	if size > maxProgram {
		return nil, errors.New("the regular expression is too large: use fewer repetitions")
	}
	var needed []func(string) int
	for _, text := range neededTexts(tree) {
		needed = append(needed, textMatcher(ctx, text))
	}
	re, err := regexp.Compile(pattern)
	return func(s string) int {
		isIn := func(find func(string) int) bool { return find(s) >= 0 }
		if needed != nil && !slices.ContainsFunc(needed, isIn) {
			return -1
		}
		var at []int
		if len(s) <= quickMatch/size {
			at = re.FindStringIndex(s)
		} else {
			at = re.FindReaderIndex(endingReader{ctx, strings.NewReader(s)})
		}
		if at == nil {
			return -1
		}
		return at[0]
	}, err
}

// programSize estimates the instructions of an expression, up to maxProgram+1.
func programSize(re *syntax.Regexp) int {
	n := 1
	for _, sub := range re.Sub {
		n += programSize(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		n = max(1, len(re.Rune))
	case syntax.OpRepeat:
		n *= max(1, re.Min, re.Max)
	}
	return min(n, maxProgram+1)
}

// endingReader is a text that ends with a context.
type endingReader struct {
	ctx  context.Context
	text *strings.Reader
}

func (r endingReader) ReadRune() (rune, int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, 0, err
	}
	return r.text.ReadRune()
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= 0x80 {
			return false
		}
	}
	return true
}

// indexFold returns the position of the first match of a pattern, or -1. It ignores the case of
// ASCII letters, which the pattern has in lower case.
func indexFold(s, pattern string) int {
	lower := pattern[0]
	upper := lower
	if 'a' <= lower && lower <= 'z' {
		upper -= 'a' - 'A'
	}
	// at[i] is the next position of lower or upper, or len(s).
	next := func(c byte, from int) int {
		if i := strings.IndexByte(s[from:], c); i >= 0 {
			return from + i
		}
		return len(s)
	}
	at := [2]int{next(lower, 0), next(upper, 0)}
	for {
		i := min(at[0], at[1])
		if i+len(pattern) > len(s) {
			return -1
		}
		if sameFold(s[i:i+len(pattern)], pattern) {
			return i
		}
		if at[0] == i {
			at[0] = next(lower, i+1)
		}
		if at[1] == i {
			at[1] = next(upper, i+1)
		}
	}
}

func sameFold(s, lower string) bool {
	for i := range len(s) {
		c := s[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}
