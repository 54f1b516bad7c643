//go:build long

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

func TestLargeDeletionsEqualSmallOnes(t *testing.T) {
	for seed := range uint64(10) {
		large := []int{2, 4 * smallestGroup}[seed%2]
		want, got := playDeletions(t, seed, math.MaxInt), playDeletions(t, seed, large)
		for i := range want {
			require.Equal(t, want[i], got[i], "seed %d, result %d", seed, i)
		}
	}
}

// The values of the deleted keys are on the disk, so their tombstones need the memory of others.
func TestEvictionAfterALargeDeletionTakesSteps(t *testing.T) {
	p := &pair{t: t, eng: mem.New()}
	s, err := Options{Memory: 8 << 20}.Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	for i := range 60_000 {
		p.transact(func(b engine.Batch) {
			s.Put(b, fmt.Appendf(nil, "%05d", i), make([]byte, 256), 0)
		})
		s.FreeMemory(3)
	}
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{Hi: "20000"}) })
	s.Sweep(math.MaxInt)
	steps := 0
	for ; s.OverBudget(); steps++ {
		before := s.memory().Values
		s.FreeMemory(100)
		require.Less(t, s.memory().Values, before)
		require.Greater(t, s.memory().Values, before-100_000)
	}
	require.Greater(t, steps, 10)
	p.checkArena()
}

// A start reads values into memory without a call of FreeMemory. They do not count as new values.
func TestLargeDeletionAfterAStart(t *testing.T) {
	const keys = 50_000
	p := &pair{t: t, eng: mem.New()}
	opts := Options{Memory: 12 << 20, SaveAfter: 1}
	s, err := opts.Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	p.transact(func(b engine.Batch) {
		for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(keys) {
			s.Put(b, fmt.Appendf(nil, "%05d", i), make([]byte, 256), 0)
		}
	})
	for saved := false; !saved; {
		p.transact(func(b engine.Batch) { saved = s.Save(b, keys) })
	}
	s, err = opts.Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	warmAll(t, s)
	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{}) })
	s.FreeMemory(20)
	require.Greater(t, s.index.marked, keys*9/10)
}

// A deletion makes the index larger. In a store that is at its budget, that must not start an
// eviction: each evicted record sweeps a leaf, which makes the index larger again.
func TestLargeDeletionInAFullStore(t *testing.T) {
	const keys = 50_000
	p := &pair{t: t, eng: mem.New()}
	s, err := Options{Memory: 12 << 20}.Open(p.eng, nil)
	require.NoError(t, err)
	p.store = s
	put := func(prefix string, n int) {
		p.transact(func(b engine.Batch) {
			for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
				s.Put(b, fmt.Appendf(nil, "%s%05d", prefix, i), make([]byte, 256), 0)
			}
		})
		s.FreeMemory(3 * n)
	}
	put("a", keys)
	put("b", keys/5)
	require.False(t, s.OverBudget())
	full := s.memory().Values

	p.transact(func(b engine.Batch) { s.Delete(b, wire.Range{Hi: "b"}) })
	s.FreeMemory(20)
	require.True(t, s.OverBudget())
	require.Greater(t, s.index.marked, keys*9/10)

	put("c", 50)
	require.Greater(t, s.index.marked, keys*8/10, "a few puts sweep only a few leaves")
	require.LessOrEqual(t, s.memory().Values, full, "new values replace old ones")
	p.checkArena()
}
