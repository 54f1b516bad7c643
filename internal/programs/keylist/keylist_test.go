package keylist

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAPlainNumberIsAnItem(t *testing.T) {
	require.Equal(t, []Level{{"", "a", Named}, {"a/", "0", 0}, {"a/0/", "b", Named},
		{"a/0/b[", "12]", 12}, {"a/0/b[12].", "1", Named}, {"a/0/b[12].1/", "01", Named}},
		slices.Collect(Levels("a/0/b[12].1/01/")))
}

func TestAListEndsAtItsFirstGap(t *testing.T) {
	for _, c := range []struct {
		members Members
		items   int
		isAll   bool
	}{
		{nil, 0, true},
		{Members{0: true, 1: true}, 2, true},
		{Members{0: true, 443: true}, 1, false},
		{Members{0: true, Named: true}, 1, false},
		{Members{1: true}, 0, false},
	} {
		items, isAll := c.members.List()
		require.Equal(t, []any{c.items, c.isAll}, []any{items, isAll}, c.members)
	}
}

func FuzzEachLevelIsAPartOfItsKey(f *testing.F) {
	f.Add("a/0/b[12].1//")
	f.Fuzz(func(t *testing.T, key string) {
		for l := range Levels(key) {
			require.True(t, strings.HasPrefix(key, l.Parent+l.Member))
		}
	})
}
