package mvcc

import (
	"slices"
	"sort"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzSeparators compares child with a plain search. Commas separate the keys.
func FuzzSeparators(f *testing.F) {
	for _, prefix := range []string{"", "a/", strings.Repeat("p", maxPrefix+3),
		strings.Repeat("p", maxShort-2)} {
		f.Add(prefix, "b,b\x00,b\x00\x00,c12345678a,c12345678b,c1234567,d,\xff")
		f.Add(prefix, "b")
	}
	f.Fuzz(func(t *testing.T, prefix, list string) {
		var keys []string
		for key := range strings.SplitSeq(list, ",") {
			keys = append(keys, prefix+key)
		}
		slices.Sort(keys)
		keys = slices.Compact(keys)
		keys = keys[:min(len(keys), maxInner)]
		s := newSeparators(keys...)
		require.Equal(t, keys, s.keys())
		for _, k := range keys {
			for _, key := range []string{k, k + "\x00", k[:len(k)/2], k[:len(k)/2] + "\xff",
				k[:max(len(k)-1, 0)], list} {
				want := sort.Search(len(keys), func(i int) bool { return keys[i] > key })
				require.Equal(t, want, s.child(key), "%q in %q", key, keys)
			}
		}
	})
}
