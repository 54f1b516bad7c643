//go:build long

package limits

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestTableIsBoundedAndKept checks that rules survive a restart, and that invalid rules change
// nothing.
func TestTableIsBoundedAndKept(t *testing.T) {
	eng := mem.New()
	var table *Table
	open := func() {
		var err error
		table, err = Open(eng)
		require.NoError(t, err)
	}
	do := func(f func(engine.Batch) error) error {
		b := eng.NewBatch()
		err := f(b)
		if err != nil {
			require.Zero(t, b.Len(), "a refusal writes nothing")
		}
		require.NoError(t, eng.Commit(b))
		return err
	}
	set := func(r *Rule) error { return do(func(b engine.Batch) error { return table.Set(b, r) }) }
	remove := func(x Target) error {
		return do(func(b engine.Batch) error { return table.Remove(b, &x) })
	}
	all := func() (out []string) {
		for r := range table.View().All() {
			out = append(out, r.String())
		}
		return out
	}
	open()
	require.Nil(t, table.View())
	require.False(t, table.View().Quotas())
	require.NoError(t, set(prefixRule("b", 1)))
	require.NoError(t, set(prefixRule("", 1)))
	require.NoError(t, set(&Rule{Target: Target{User, []byte("b")}, ReadsPerSecond: 1,
		ReadBurst: 1}))
	require.NoError(t, set(prefixRule("b", 2)), "in the place of the other")
	before := all()
	require.Equal(t, []string{`user "b"`, `prefix ""`, `prefix "b"`}, before)
	open()
	require.Equal(t, before, all())
	require.True(t, table.View().Quotas())
	require.NotNil(t, table.View().User("b"))
	require.Nil(t, table.View().User("a"))
	require.Equal(t, codes.NotFound, status.Code(remove(Target{Prefix, []byte("a")})))

	long := ""
	for range MaxDepth - 2 { // the empty prefix and "b" also have rules
		long += "b"
		require.NoError(t, set(prefixRule(long+"b", 1)))
	}
	require.Equal(t, codes.FailedPrecondition, status.Code(set(prefixRule(long+"bb", 1))))
	require.Equal(t, codes.FailedPrecondition, status.Code(set(prefixRule(long+"bbc", 1))))
	for i := table.View().Len(); i < MaxRules; i++ {
		require.NoError(t, set(prefixRule(fmt.Sprint(i), 1)))
	}
	require.ErrorContains(t, set(prefixRule("one more", 1)), "there are 1000 limits already")
	require.NoError(t, set(prefixRule("999", 3)), "but one may change")
	open()
	for r := range table.View().All() {
		require.NoError(t, remove(r.Target))
	}
	require.Nil(t, table.View())
	open()
	require.Nil(t, table.View())

	b := eng.NewBatch()
	b.Set(engine.Cluster, []byte(recordPrefix+"prefix/a"), prefixRule("b", 1).Append(nil))
	require.NoError(t, eng.Commit(b))
	_, err := Open(eng)
	require.ErrorContains(t, err, "the record belongs to")
}

// TestSetFindsWhatCovers compares the lookups with a search through all rules.
func TestSetFindsWhatCovers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	word := func(n int) string {
		b := make([]byte, rng.IntN(n))
		for i := range b {
			b[i] = "ab\x00\xff"[rng.IntN(4)]
		}
		return string(b)
	}
	for range 300 {
		have := map[string]*Rule{}
		for range rng.IntN(25) {
			w := word(6)
			have[w] = prefixRule(w, 1)
		}
		var rules []*Rule
		for _, r := range have {
			rules = append(rules, r)
		}
		s, err := newSet(rules)
		require.NoError(t, err)
		require.Equal(t, len(rules), s.Len())
		if s == nil {
			continue
		}
		for range 50 {
			key := word(9)
			var want, got []string
			for p, r := range have {
				require.Equal(t, strings.HasPrefix(key, p), r.Range().Contains(key), "%q %q", p,
					key)
				if strings.HasPrefix(key, p) {
					want = append(want, p)
				}
			}
			slices.SortFunc(want, func(a, b string) int { return len(b) - len(a) })
			s.Covering(key, func(r *Rule) { got = append(got, string(r.Name)) })
			require.Equal(t, want, got)

			k := wire.Range{Lo: word(9), Hi: word(9)}
			want, got = nil, nil
			for p, r := range have {
				if r.Range().Overlaps(k) {
					want = append(want, p)
				}
			}
			s.Touching(k, func(r *Rule) { got = append(got, string(r.Name)) })
			require.ElementsMatch(t, want, got, "%q", k)
		}
	}
}
