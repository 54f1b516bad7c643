package inspect

import (
	"regexp"
	"regexp/syntax"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNeededTexts(t *testing.T) {
	for pattern, want := range map[string][]string{
		`not.*There`:     {"there"},
		`(error|warn)\d`: {"error", "warn"},
		`password`:       {"word"},
		`超时`:             {"超时"},
		`(ab){2,}c?`:     {"ab"},
		`(ab){0,2}`:      nil,
		`error|\d`:       nil,
	} {
		tree, err := syntax.Parse("(?i)"+pattern, syntax.Perl)
		require.NoError(t, err)
		require.Equal(t, want, neededTexts(tree), pattern)
	}
}

func FuzzRegexpMatcher(f *testing.F) {
	f.Add("a TIMEOUT of 30", `timeout.*\d+`)
	f.Add("\u212aeep \u017fafe", "keep safe")
	f.Add("GRÖSSE", "größe|grösse")
	f.Add("a\xffb", "a\ufffdb")
	f.Add("\u0130", "\u0130")
	f.Add("xAb", "(?-i:Ab)")
	f.Add("c", "(ab)*c|d{0}")
	f.Fuzz(func(t *testing.T, text, pattern string) {
		pattern = "(?i)" + pattern
		find, err := regexpMatcher(t.Context(), pattern)
		if err != nil {
			t.Skip()
		}
		want := -1
		if at := regexp.MustCompile(pattern).FindStringIndex(text); at != nil {
			want = at[0]
		}
		require.Equal(t, want, find(text))
	})
}
