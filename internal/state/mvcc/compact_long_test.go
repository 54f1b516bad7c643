//go:build long

package mvcc

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestBothWaysOfCompactionRemoveTheSame compacts random histories in both ways: through the records
// and through the index.
func TestBothWaysOfCompactionRemoveTheSame(t *testing.T) {
	for seed := range uint64(60) {
		var left [2][]string
		for way := range 2 {
			rnd := rand.New(rand.NewPCG(seed, 0))
			eng := mem.New()
			s, err := Open(eng, nil)
			require.NoError(t, err)
			write := func(n int) {
				b := eng.NewBatch()
				for range n {
					key := fmt.Sprint(rnd.IntN(40))
					if rnd.IntN(3) == 0 {
						s.Delete(b, wire.ParseRange([]byte(key), nil))
					} else {
						s.Put(b, []byte(key), []byte("v"), 0)
					}
					if rnd.IntN(4) > 0 {
						s.End()
					}
				}
				s.End()
				require.NoError(t, eng.Commit(b))
			}
			for range 4 {
				write(100)
				b := eng.NewBatch()
				require.NoError(t,
					s.Compact(b, s.CompactRev()+1+rnd.Int64N(s.Rev()-s.CompactRev())))
				require.NoError(t, eng.Commit(b))
				c := &s.physical[0]
				c.begun, c.byKey = true, way == 1
				c.revision = binary.BigEndian.AppendUint64(nil, uint64(max(c.from, 0)))
				for done := false; !done; {
					b := eng.NewBatch()
					_, done, err = s.Step(b, 3)
					require.NoError(t, err)
					require.NoError(t, eng.Commit(b))
				}
			}
			require.NoError(t, eng.Scan(engine.Key, nil, nil, func(k, v []byte) bool {
				left[way] = append(left[way], fmt.Sprintf("%x %x", k, v))
				return true
			}))
			again, err := Open(eng, nil)
			require.NoError(t, err)
			for i := range 40 {
				key := fmt.Sprint(i)
				require.Equal(t, s.View().Get(key), again.View().Get(key))
			}
		}
		require.Equal(t, left[0], left[1], "seed %d", seed)
	}
}
