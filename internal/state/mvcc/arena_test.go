package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// TestArenaStaysDense overwrites random keys, and checks that the arena does not grow beyond its
// limit.
func TestArenaStaysDense(t *testing.T) {
	eng := mem.New()
	s, err := Options{Memory: 16 << 20}.Open(eng, nil)
	require.NoError(t, err)
	rng := rand.New(rand.NewPCG(1, 1))
	const keys, size = 4000, 300
	for range 60 {
		b := eng.NewBatch()
		for range 1000 {
			s.Put(b, fmt.Appendf(nil, "key-%05d", rng.IntN(keys)), make([]byte, size), 0)
			s.End()
		}
		s.TakeChanges()
		s.FreeMemory(3 * 1000)
		s.View()
	}
	total := 0
	for _, x := range s.records.slabs {
		total += len(x.buf)
	}
	require.Less(t, total, keys*footprint(size+48)*2+4*maxSlabSize)
	require.Greater(t, total, keys*size)
}

// A key that stays keeps its slab among short-lived ones. So a small store under a light load grows
// for hours, until it has leastSpare such slabs.
func TestKeysThatStayKeepFewSlabs(t *testing.T) {
	eng := mem.New()
	s, err := Options{Memory: 1 << 30}.Open(eng, nil)
	require.NoError(t, err)
	const size = 300
	const puts = maxSlabSize / size // they fill more than a slab
	var peak int64
	for round := range 5 * leastSpare {
		b := eng.NewBatch()
		s.Put(b, fmt.Appendf(nil, "stays-%d", round), make([]byte, size), 0)
		for n := range puts {
			s.Put(b, fmt.Appendf(nil, "changes-%d", n), make([]byte, size), 0)
		}
		s.End()
		require.NoError(t, eng.Commit(b))
		s.TakeChanges()
		s.FreeMemory(3 * puts)
		peak = max(peak, s.records.valueBytes())
	}
	require.GreaterOrEqual(t, peak, int64(leastSpare*maxSlabSize))
	require.LessOrEqual(t, peak, int64((leastSpare+6)*maxSlabSize))
}
