package watch

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Streams that share pages get the same changes as a stream that reads alone.
func TestSharedHistory(t *testing.T) {
	eng, rng := mem.New(), rand.New(rand.NewPCG(1, 1))
	store, err := mvcc.Open(eng, nil)
	require.NoError(t, err)
	b := eng.NewBatch()
	for n := range 9000 {
		key := fmt.Sprint(n%3, "/", rng.IntN(600))
		if n%10 == 0 {
			store.Delete(b, wire.One(key), nil)
		} else {
			store.Put(b, []byte(key), fmt.Append(nil, n), 0)
		}
		if n%2 == 1 {
			store.End()
		}
	}
	require.NoError(t, eng.Commit(b))
	v := store.View()

	var alone, shared history
	shared.count(sharedFrom)
	for n := range 30 {
		r, from, to := wire.Prefix(fmt.Sprint(n%3)), 1+rng.Int64N(2000), v.Rev()-rng.Int64N(2000)
		all := func(h *history) (out []wire.Change) {
			for next := from; next <= to; {
				var some []wire.Change
				some, next, err = h.read(v, r, next, to, n%2 == 0)
				require.NoError(t, err)
				require.LessOrEqual(t, next, to+1)
				out = append(out, some...)
			}
			return out
		}
		require.Equal(t, all(&alone), all(&shared))
	}
	require.Empty(t, alone.pages)
	require.InDelta(t, 8, len(shared.pages), 4, "alone, they read about 90 pages")
	shared.count(-1)
	require.Empty(t, shared.pages)
}
