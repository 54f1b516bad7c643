package pebble_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/enginetest"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// small makes tables of a few kilobytes, so that a test sees many of them.
var small = pebble.Options{CacheSize: 1 << 20, MemTableSize: 64 << 10, Merges: 3}

type harness struct{ fs *vfstest.Memory }

func (h *harness) Open(t *testing.T) engine.Engine {
	e, err := pebble.Open(h.fs, "/data/db", small)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e
}

func (h *harness) Crash(t *testing.T, e engine.Engine, seed uint64) engine.Engine {
	after := h.fs.Crash(seed, vfstest.Loss{KeepPercent: int(seed%3) * 30, TornPercent: 20})
	require.NoError(t, e.Close())
	h.fs = after
	return h.Open(t)
}

func newHarness(t *testing.T) enginetest.Harness {
	h := &harness{vfstest.NewMemory()}
	require.NoError(t, h.fs.MkdirAll("/data", vfs.DirMode))
	require.NoError(t, vfs.SyncDir(h.fs, "/"))
	require.NoError(t, h.fs.MkdirAll("/data/db", vfs.DirMode))
	require.NoError(t, vfs.SyncDir(h.fs, "/data"))
	return h
}

func TestSecondOpenIsRefused(t *testing.T) {
	dir := t.TempDir()
	e, err := pebble.Open(vfs.OS(), dir, small)
	require.NoError(t, err)
	_, err = pebble.Open(vfs.OS(), dir, small)
	require.ErrorIs(t, err, pebble.ErrLocked)
	require.ErrorContains(t, err, dir)
	require.NoError(t, e.Close())
	e, err = pebble.Open(vfs.OS(), dir, small)
	require.NoError(t, err)
	require.NoError(t, e.Close())
}

func TestImport(t *testing.T) {
	const n = 3000 // for several tables
	pairs := func(last string) func(func(k, v []byte) error) error {
		return func(add func(k, v []byte) error) error {
			value, noise := make([]byte, 100), rand.NewChaCha8([32]byte{})
			for i := range n {
				_, _ = noise.Read(value)
				require.NoError(t, add(fmt.Appendf(nil, "k%04d", i), value))
			}
			return add([]byte(last), nil)
		}
	}
	for last, want := range map[string]int{"z": n + 1, "a": 0, "": 0} {
		h := newHarness(t)
		e := h.Open(t)
		err := e.(engine.Importer).Import(engine.Key, pairs(last))
		require.Equal(t, want == 0, err != nil, "last key %q: %v", last, err)
		require.GreaterOrEqual(t, e.Size().InUse, int64(want*100))
		e = h.(*harness).Crash(t, e, 0)
		got := 0
		require.NoError(t, e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool {
			got++
			return true
		}))
		require.Equal(t, want, got, "last key %q", last)
	}
}
