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
