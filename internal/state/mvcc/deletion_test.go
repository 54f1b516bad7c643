package mvcc

import (
	"fmt"
	"math"
	"math/rand/v2"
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
	open := func() {
		var err error
		p.store, err = p.opts.Open(p.eng, nil)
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
			switch s := p.store; rng.IntN(8) {
			case 0, 1, 2, 3:
				for i, step := rng.IntN(keys), 1<<rng.IntN(10); i < keys; i += step {
					s.Put(b, fmt.Appendf(nil, "%04d", i), make([]byte, 50), rng.Int64N(50)/49)
				}
			case 4, 5:
				for range 1 + rng.IntN(2) {
					n := s.Delete(b, someRange(), func(e Entry) { seen = append(seen, e.Key()) })
					seen = append(seen, n)
				}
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
			changes, _, err := v.History(wire.Range{Lo: k[:3], Hi: k}, v.Rev(), v.Rev(), 9, true)
			seen = append(seen, changes, err)
		}
		for _, _, due := p.store.Pending(); due; _, _, due = p.store.Pending() {
			p.step()
		}
	}
	p.checkArena()
	hash, err := p.store.View().HashKV(p.eng.View(), 0, -1)
	return append(seen, hash, err)
}

func TestLargeDeletionsEqualSmallOnes(t *testing.T) {
	for seed := range uint64(6) {
		want, got := playDeletions(t, seed, math.MaxInt), playDeletions(t, seed, 2)
		for i := range want {
			require.Equal(t, want[i], got[i], "seed %d, result %d", seed, i)
		}
	}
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
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{Lo: "0001"}, nil) })
	require.Equal(t, 1, s.View().Keys())
	require.Equal(t, full, s.memory().Values)
	s.Sweep(5000)
	require.InEpsilon(t, full/2, s.memory().Values, 0.1)
	s.Sweep(6000)
	require.False(t, s.Sweeping())
	require.LessOrEqual(t, s.memory().Values, int64(2*maxSlabSize))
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
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{}, nil) })
	s.opts.Memory = 1
	s.FreeMemory(0)
	p.checkArena()
}
