package pebble_test

import (
	"encoding/binary"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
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
			ctx := testtime.Context(t)
			fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: ".sst", Err: syscall.ENOSPC})
			require.ErrorIs(t, e.Defragment(ctx), syscall.ENOSPC)
			fs.Clear()
			testtime.Until(t, "the end of earlier failures", func() bool {
				return e.Defragment(ctx) == nil
			})
			require.Equal(t, 100, count(t, e))
		})
	}
}
