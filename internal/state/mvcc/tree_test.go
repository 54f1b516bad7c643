package mvcc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestTreeCountsAndOrder compares the index with a sorted slice, with many keys and removals.
func TestTreeCountsAndOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	records := newArena(1 << 30)
	tr := newTree(&records, noLeases{})
	alive := map[string]bool{}
	dead := map[string]bool{}
	sizes := map[string]int64{}
	for i := range 30000 {
		k := fmt.Sprintf("%05d", rng.IntN(8000))
		if k[4] < '2' {
			k += strings.Repeat("x", maxShort)
		}
		switch {
		case alive[k]:
			tr.deleteLive(wire.One(k), func(it item) item {
				return tr.deleted(it, wire.Rev{Main: int64(i + 2)})
			})
			delete(alive, k)
			dead[k] = true
		case dead[k] && rng.IntN(2) == 0:
			tr.remove(k)
			delete(dead, k)
		default:
			value := strings.Repeat("v", rng.IntN(20))
			tr.update(k, func(old item) (item, weight) {
				f := wire.Fields{Key: k, Value: value, CreateRevision: 1, ModRevision: int64(i + 2),
					Version: 1}
				return records.make(&f, header{}, new(old.pastOfPut())), weigh(len(k), len(value))
			})
			alive[k] = true
			sizes[k] = int64(len(k) + len(value))
			delete(dead, k)
		}
		if i%7 == 0 {
			tr.freeze()
		}
		if i%500 != 0 {
			continue
		}
		var keys []string
		for k := range alive {
			keys = append(keys, k)
		}
		slices.Sort(keys)
		r := wire.Range{Lo: fmt.Sprintf("%05d", rng.IntN(8000)),
			Hi: fmt.Sprintf("%05d", rng.IntN(8000))}
		lo, _ := slices.BinarySearch(keys, r.Lo)
		hi, _ := slices.BinarySearch(keys, r.Hi)
		want := keys[lo:max(lo, hi)]
		require.Equal(t, len(want), tr.peek().count(r))
		bytes := int64(0)
		for _, k := range want {
			bytes += sizes[k]
		}
		require.Equal(t, bytes, tr.peek().bytesIn(r))
		var up, down []string
		if !r.Empty() {
			tr.peek().ascend(r, true, func(it item) bool {
				if it.live() {
					up = append(up, it.kv.Key())
				}
				return true
			})
			tr.peek().descend(r, func(it item) bool {
				if it.live() {
					down = append(down, it.kv.Key())
				}
				return true
			})
		}
		slices.Reverse(down)
		require.Equal(t, append([]string(nil), want...), up)
		require.Equal(t, up, down)
	}
}

// historyLeaves counts the leaves that the garbage collector has to read.
func historyLeaves(n *node) (sum int) {
	if in := n.inner(); in != nil {
		for _, c := range in.children {
			sum += historyLeaves(c)
		}
	} else if n.leaf().histories() != nil {
		sum++
	}
	return sum
}

func TestOnlyLongHistoriesGiveALeafPointers(t *testing.T) {
	c := newCounted(t, Options{JournalFrom: 1})
	c.put(0, 500)
	c.save()
	c.put(0, 500)
	c.open()
	require.Zero(t, historyLeaves(c.store.index.root), "a start joins versions in the preamble")

	for range maxRecent {
		c.put(0, 1)
		c.put(400, 401)
	}
	require.Equal(t, 2, historyLeaves(c.store.index.root))
	c.commit(func(b engine.Batch) { c.store.Delete(b, wire.One("00400")) })
	c.put(0, 1)
	c.compactAll()
	require.Zero(t, historyLeaves(c.store.index.root))

	c.put(0, 1)
	require.Zero(t, c.open(), "the journal has the compacted versions")
	require.Zero(t, historyLeaves(c.store.index.root))
}
