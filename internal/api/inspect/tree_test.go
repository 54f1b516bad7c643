package inspect

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// filled returns a member with random keys, and the keys with the sizes of their values.
func filled(t *testing.T, rng *rand.Rand, n int) (*apitest.Member, map[string]int) {
	m, sizes := apitest.NewMember(t), map[string]int{}
	for range n {
		var levels []string
		for range 1 + rng.IntN(4) {
			levels = append(levels, strings.Repeat(string(rune('a'+rng.IntN(4))), rng.IntN(3)))
		}
		key := "k" + strings.Join(levels, "/")
		sizes[key] = rng.IntN(50)
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: make([]byte, sizes[key])})
	}
	return m, sizes
}

// readableOf returns some ranges of keys.
func readableOf(rng *rand.Rand) []wire.Range {
	switch rng.IntN(3) {
	case 0:
		return []wire.Range{{}}
	case 1:
		return []wire.Range{{Lo: "ka", Hi: "kaa/"}, {Lo: "kb/b", Hi: "kb/c"}, wire.One("kc"),
			{Lo: "kd"}}
	}
	return []wire.Range{{Hi: "ka"}, wire.Prefix("kb/"), wire.Prefix("kcc/")}
}

// TestKeyspace compares the keys that a caller may read with a filtered list of all keys.
func TestKeyspace(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 1))
		m, sizes := filled(t, rng, 300)
		readable := readableOf(rng)
		r := []wire.Range{{}, wire.Prefix("kb"), {Lo: "ka/", Hi: "kc/"},
			wire.One("kc")}[rng.IntN(4)]
		k := newKeyspace(m.View(), readable, r)
		var want []string
		for _, key := range slices.Sorted(maps.Keys(sizes)) {
			if r.Contains(key) && slices.ContainsFunc(readable, func(r wire.Range) bool {
				return r.Contains(key)
			}) {
				want = append(want, key)
			}
		}
		require.Equal(t, len(want), k.keys)
		sum := weight{}
		for i, key := range want {
			require.Equal(t, sum, k.before(key), key)
			require.Equal(t, key, k.at(i).Key())
			size := int64(len(key) + sizes[key])
			require.Equal(t, key, k.atByte(sum.bytes).Key())
			require.Equal(t, key, k.atByte(sum.bytes+size-1).Key())
			require.Equal(t, weight{1, size}, k.in(wire.One(key)))
			require.True(t, k.covers(wire.One(key)))
			sum = sum.plus(weight{1, size})
		}
		require.Equal(t, k.weight, sum)
		require.Empty(t, k.at(len(want)))
		require.Empty(t, k.atByte(sum.bytes))
		require.Equal(t, sum, k.before("l"))
		var got []string
		k.each("", func(kv mvcc.Entry) bool {
			got = append(got, kv.Key())
			return true
		})
		require.Equal(t, want, got)
	}
}

// naive returns the children of a prefix by looking at every key.
func naive(sizes map[string]int, prefix string) map[string]weight {
	out := map[string]weight{}
	for key, size := range sizes {
		rest, ok := strings.CutPrefix(key, prefix)
		if !ok {
			continue
		}
		if i := strings.IndexByte(rest, '/'); i >= 0 {
			rest = rest[:i+1]
		}
		name := prefix + rest
		out[name] = out[name].plus(weight{1, int64(len(key) + size)})
	}
	return out
}

func byNames(cs []child) map[string]weight {
	out := map[string]weight{}
	for _, c := range cs {
		out[c.name] = c.weight
	}
	return out
}

// TestTreeByName reads all levels of a tree page by page.
func TestTreeByName(t *testing.T) {
	m, sizes := filled(t, rand.New(rand.NewPCG(1, 1)), 1000)
	tr := &tree{newKeyspace(m.View(), []wire.Range{{}}, wire.Range{}), "/"}
	for _, prefix := range []string{"", "k", "ka/", "kb/b/", "none/"} {
		var all []child
		for from := ""; ; {
			page, next := tr.byName(prefix, from, 3)
			all = append(all, page...)
			if next == "" {
				break
			}
			require.Len(t, page, 3)
			from = next
		}
		require.Equal(t, naive(sizes, prefix), byNames(all), prefix)
		require.Len(t, byNames(all), len(all), "no child appears twice")
	}
}

// TestLargest: among very many children, those with a thousandth of the bytes are found.
func TestLargest(t *testing.T) {
	m, sizes := apitest.NewMember(t), map[string]int{}
	put := func(key string, size int) {
		sizes[key] = size
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: make([]byte, size)})
	}
	for i := range 3 * samples {
		put(fmt.Sprintf("p/%04d/x", i), 1)
	}
	for i := 0; i < 3*samples; i += 500 {
		put(fmt.Sprintf("p/%04d/y", i), 100+i)
	}
	tr := &tree{newKeyspace(m.View(), []wire.Range{{}}, wire.Range{}), "/"}
	all, found := naive(sizes, "p/"), byNames(tr.largest("p/"))
	require.LessOrEqual(t, len(found), samples)
	for name, w := range all {
		if w.bytes*samples >= tr.bytes {
			require.Equal(t, w, found[name], name)
		}
	}
	for name, w := range found {
		require.Equal(t, all[name], w, name)
	}
}

// TestSplit: the rows lead to what explains the size, and do not overlap.
func TestSplit(t *testing.T) {
	m := apitest.NewMember(t)
	for i := range 100 {
		for key, size := range map[string]int{"r/pods/prod/%d": 100, "r/pods/test/%d": 20,
			"r/leases/%d": 2, "s/%d": 3} {
			m.Command(wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, key, i),
				Value: make([]byte, size)})
		}
	}
	tr := &tree{newKeyspace(m.View(), []wire.Range{{}}, wire.Range{}), "/"}
	var names []string
	sum := weight{}
	for _, c := range tr.largestRows() {
		names = append(names, c.name)
		sum = sum.plus(c.weight)
	}
	slices.Sort(names)
	require.Equal(t, []string{"r/leases/", "r/pods/prod/", "r/pods/test/", "s/"}, names)
	require.Equal(t, tr.weight, sum)
}
