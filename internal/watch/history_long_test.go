//go:build long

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
	const revs = 3 * pageSteps * catchUpRevs
	for n := range 2 * revs {
		key := fmt.Sprint(n%3, "/", rng.IntN(10), "/", rng.IntN(600))
		if n%10 == 0 {
			store.Delete(b, wire.One(key))
		} else {
			store.Put(b, []byte(key), fmt.Append(nil, n), 0)
		}
		if n%2 == 1 {
			store.End()
		}
	}
	require.NoError(t, eng.Commit(b))
	v := store.View()

	alone, shared := newHistory(2), newHistory(2)
	shared.count(sharedFrom)
	for n := range 12 {
		r, from, to := wire.Prefix(fmt.Sprint(n%3)), 1+rng.Int64N(2000), v.Rev()-rng.Int64N(2000)
		if n%4 > 1 { // so few changes are found by their keys
			r = wire.Prefix(fmt.Sprint(n%3, "/", n%10))
		}
		require.True(t, v.ScansHistory(r))
		require.Equal(t, readAll(t, alone, v, r, from, to, n%2 == 0),
			readAll(t, shared, v, r, from, to, n%2 == 0))
	}
	require.Empty(t, alone.pages)
	require.InDelta(t, 6, len(shared.pages), 3, "without sharing, they read 36 such pages")
	shared.count(-1)
	require.Empty(t, shared.pages)
}
