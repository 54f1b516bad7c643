package mvcc

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (p *pair) transact(f func(engine.Batch)) {
	b := p.eng.NewBatch()
	f(b)
	p.store.End()
	p.store.TakeChanges()
	require.NoError(p.t, p.eng.Commit(b))
}

// playDeletions works on an index of three levels, and returns everything that it has seen.
func playDeletions(t *testing.T, seed uint64, large int) (seen []any) {
	const keys = 3000
	p := newPair(t, seed)
	p.opts = Options{Memory: []int64{0, 200_000}[seed%2], SaveAfter: 500, LargeDeletion: large}
	var leases attached
	open := func() {
		var err error
		leases = attached{}
		p.store, err = p.opts.Open(p.eng, leases)
		require.NoError(t, err)
	}
	open()
	rng := rand.New(rand.NewPCG(seed, 2))
	key := func() string { return fmt.Sprintf("%04d", rng.IntN(keys)) }
	someRange := func() wire.Range {
		return []wire.Range{{}, {Lo: key()}, {Hi: key()}, {Lo: key(), Hi: key()}}[rng.IntN(4)]
	}
	for range 100 {
		before := p.store.View()
		p.transact(func(b engine.Batch) {
			switch s := p.store; rng.IntN(9) {
			case 0, 1, 2, 3:
				for i, step := rng.IntN(keys), 1<<rng.IntN(10); i < keys; i += step {
					s.Put(b, fmt.Appendf(nil, "%04d", i), make([]byte, 50), rng.Int64N(3))
				}
			case 4, 5:
				for range 1 + rng.IntN(2) {
					seen = append(seen, s.Delete(b, someRange()))
				}
			case 8:
				var some []string
				s.Peek().Each(someRange(), func(e Entry) bool {
					if rng.IntN(200) > 0 {
						some = append(some, e.Key())
					}
					return true
				})
				s.DeleteKeys(b, slices.Values(some))
				require.False(t, slices.ContainsFunc(some, s.Peek().Has))
			case 6:
				seen = append(seen, s.Compact(b, s.Rev()-1))
			case 7:
				s.Sweep(rng.IntN(500))
			}
		})
		p.store.FreeMemory(100)
		p.transact(func(b engine.Batch) { p.store.Save(b, 1000) })
		if rng.IntN(20) == 0 {
			open()
		}
		for _, v := range []View{before, p.store.View()} {
			r, k := someRange(), key()
			res, err := v.Range(&wire.RangeRequest{Key: []byte(k), End: []byte{0}, Limit: 30,
				Revision: v.Rev() - rng.Int64N(3)})
			seen = append(seen, v.Count(r), v.Bytes(r), v.At(r, 7).Meta(), res, err)
			versions, _, err := v.Versions(k, math.MaxInt64, 1)
			seen = append(seen, versions, err)
			var changes []wire.Change
			_, err = v.History(wire.Range{Lo: k[:3], Hi: k}, v.Rev(), v.Rev(), 9, true,
				collect(&changes))
			seen = append(seen, changes, err)
		}
		for _, _, due := p.store.Pending(); due; _, _, due = p.store.Pending() {
			p.step()
		}
	}
	p.checkArena()
	p.store.Sweep(math.MaxInt)
	seen = append(seen, leases)
	hash, err := p.store.View().HashKV(p.eng.View(), 0, -1)
	return append(seen, hash, err)
}

func TestLargeDeletionLeavesItsKeysToSweep(t *testing.T) {
	p := &pair{t: t, eng: mem.New()}
	s, err := Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	p.transact(func(b engine.Batch) {
		for i := range 10_000 {
			s.Put(b, fmt.Appendf(nil, "%04d", i), make([]byte, 500), 0)
		}
	})
	full := s.memory().Values
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{Lo: "0001"}) })
	require.Equal(t, 1, s.View().Keys())
	require.Equal(t, full, s.memory().Values)
	s.Sweep(5000)
	require.InEpsilon(t, full/2, s.memory().Values, 0.1)
	s.Sweep(6000)
	require.False(t, s.Sweeping())
	require.LessOrEqual(t, s.memory().Values, int64(2*maxSlabSize))
}

func TestOtherKeysDoNotMakeADeletionVisitAllKeys(t *testing.T) {
	p := &pair{t: t, eng: mem.New()}
	s, err := Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	var deleted, others []string
	p.transact(func(b engine.Batch) {
		for i := range 40_000 {
			key := fmt.Sprintf("%05d", i)
			if s.Put(b, []byte(key), nil, 0); i%4000 == 1234 {
				others = append(others, key)
			} else {
				deleted = append(deleted, key)
			}
		}
	})
	p.transact(func(b engine.Batch) { s.DeleteKeys(b, slices.Values(deleted)) })
	require.Greater(t, s.index.marked, 35_000)
	require.Equal(t, len(others), s.View().Keys())
	for _, key := range others {
		require.True(t, s.Peek().Has(key), key)
	}
}

// To evict one record below a mark releases the others of its leaf, also those in the newest slab.
func TestEvictionBelowAMark(t *testing.T) {
	p := &pair{t: t, eng: mem.New()}
	s, err := Options{LargeDeletion: 2}.Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	p.transact(func(b engine.Batch) {
		for i := range 20 {
			s.Put(b, fmt.Append(nil, i), make([]byte, 10_000), 0)
		}
	})
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{}) })
	s.opts.Memory = 1
	s.FreeMemory(0)
	p.checkArena()
}

func TestManyDeletionsOfABatchAreLargeTogether(t *testing.T) {
	c := newCounted(t, Options{LargeDeletion: 64})
	c.put(0, 4040)
	forty := func(n int) wire.Range {
		return wire.Range{Lo: string(keyOf(40 * n)), Hi: string(keyOf(40*n + 40))}
	}
	c.commit(func(b engine.Batch) {
		for n := range 100 {
			c.store.Delete(b, forty(n))
		}
		require.Len(t, c.store.changes, 40+99, "only the first one visits its keys")
	})
	c.commit(func(b engine.Batch) {
		c.store.Delete(b, forty(100))
		require.Len(t, c.store.changes, 40, "the next batch begins anew")
	})
	c.open()
	require.Zero(t, c.store.View().Keys())
}

// Watchers get the record from before the transaction, however the first deletion was done.
func TestPreviousRecordOfAKeyThatIsDeletedTwice(t *testing.T) {
	for _, large := range []int{2, math.MaxInt} {
		for n := range 4 {
			c := newCounted(t, Options{LargeDeletion: large})
			c.put(0, 4)
			c.commit(func(b engine.Batch) {
				s := c.store
				s.Delete(b, wire.Range{Hi: string(keyOf(2))})
				s.Delete(b, wire.Range{})
				s.Put(b, keyOf(n), []byte("new"), 0)
				s.Delete(b, wire.Range{})
				last := s.changes[len(s.changes)-1]
				require.Equal(t, string(valueOf(n)), last.Prev.Fields().Value)
			})
		}
	}
}
