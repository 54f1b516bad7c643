package pebble_test

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func fill(t *testing.T, e engine.Engine, n int, set func(b engine.Batch, key []byte)) {
	t.Helper()
	var key [8]byte
	for i := 0; i < n; {
		b := e.NewBatch()
		for range 100 {
			binary.BigEndian.PutUint64(key[:], uint64(i))
			set(b, key[:])
			i++
		}
		b.Set(engine.Meta, []byte("consistent_index"), key[:])
		require.NoError(t, e.Commit(b))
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
	require.Eventually(t, func() bool {
		return e.Size().Total < before*9/10
	}, testtime.Patience, 5*time.Millisecond, "files go later")
	require.Equal(t, n, count(t, e))
}

func TestDefragmentReportsAFullDisk(t *testing.T) {
	for name, flushed := range map[string]bool{"a merge fails": true, "a flush fails": false} {
		t.Run(name, func(t *testing.T) {
			fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
			e, err := pebble.Open(fs, "/db", pebble.Options{})
			require.NoError(t, err)
			defer func() { require.NoError(t, e.Close()) }()
			for i, s := range []engine.Space{engine.Key, engine.Meta} { // both change Meta
				fill(t, e, 100, func(b engine.Batch, key []byte) { b.Set(s, key, key) })
				if i == 0 || flushed {
					require.NoError(t, e.Flush())
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), testtime.Patience)
			defer cancel()
			fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: ".sst", Err: syscall.ENOSPC})
			require.ErrorIs(t, e.Defragment(ctx), syscall.ENOSPC)
			fs.Clear()
			require.Eventually(t, func() bool { return e.Defragment(ctx) == nil },
				testtime.Patience, 5*time.Millisecond, "a failure from before may still arrive")
			require.Equal(t, 100, count(t, e))
		})
	}
}
