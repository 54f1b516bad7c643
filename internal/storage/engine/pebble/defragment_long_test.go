//go:build long

package pebble_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestCloseEndsDefragment(t *testing.T) {
	for i := range 10 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			e, err := pebble.Open(vfs.OS(), t.TempDir(), small)
			require.NoError(t, err)
			fill(t, e, 2000, func(b engine.Batch, key []byte) {
				b.Set(engine.Key, key, make([]byte, 300))
			})
			done := make(chan error, 1)
			go func() { done <- e.Defragment(context.Background()) }()
			time.Sleep(time.Duration(i) * time.Millisecond / 2) // real time: any order must work
			require.NoError(t, e.Close())
			<-done
			require.ErrorIs(t, e.Defragment(context.Background()), engine.ErrClosed)
		})
	}
}

func TestDefragmentFreesDiskSpace(t *testing.T) {
	e, err := pebble.Open(vfs.OS(), t.TempDir(), pebble.Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	rnd := rand.New(rand.NewPCG(1, 2))
	const n = 10_000
	fill(t, e, 2*n, func(b engine.Batch, key []byte) {
		value := make([]byte, 1000)          // so large that the deletions are not dense
		for i := 0; i < len(value); i += 4 { // not to be packed
			binary.LittleEndian.PutUint32(value[i:], rnd.Uint32())
		}
		b.Set(engine.Key, key, value)
	})
	require.NoError(t, e.Flush())
	e.AwaitDefragmenter(t) // a late move of the new tables could merge the deletions, too
	fill(t, e, n, func(b engine.Batch, key []byte) { b.Delete(engine.Key, key) })
	require.NoError(t, e.Flush())
	before := e.SettledSize(t)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	release := e.HoldDefragmenter(t) // or the run could end before the call looks at its context
	watchdog := time.AfterFunc(testtime.Patience, release)
	require.ErrorIs(t, e.Defragment(gone), context.Canceled)
	require.True(t, watchdog.Stop(), "the call has waited for the run")
	release()
	require.NoError(t, e.Defragment(t.Context())) // while the first is running
	require.Less(t, e.Size().InUse, before*9/10, "%d bytes before", before)
	testtime.Until(t, "the deletion of the files", func() bool {
		return e.Size().Total < before*9/10
	})
	require.Equal(t, n, count(t, e))
}
