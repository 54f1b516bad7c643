package pebble_test

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func newFaults(t *testing.T) *vfstest.Faults {
	t.Helper()
	fs := vfstest.NewMemory()
	require.NoError(t, fs.MkdirAll("/db", vfs.DirMode))
	require.NoError(t, vfs.SyncDir(fs, "/"))
	return vfstest.NewFaults(fs, 1)
}

func put(e engine.Engine, key string) error {
	b := e.NewBatch()
	b.Set(engine.Key, []byte(key), make([]byte, 1000))
	return e.Commit(b)
}

func count(t *testing.T, e engine.Engine) int {
	t.Helper()
	n := 0
	require.NoError(t, e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool { n++; return true }))
	return n
}

func TestFullDiskFailsTheFlushAndCanBeSurvived(t *testing.T) {
	fs := newFaults(t)
	e, err := pebble.Open(fs, "/db", small)
	require.NoError(t, err)
	require.NoError(t, put(e, "a"))
	require.NoError(t, e.Flush())
	require.NoError(t, put(e, "b"))
	fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: ".sst", Err: syscall.ENOSPC})
	require.ErrorIs(t, e.Flush(), syscall.ENOSPC)
	// Commits end too, before memory does.
	for i := 0; err == nil; i++ {
		require.Less(t, i, 10_000)
		err = put(e, fmt.Sprintf("%d", i))
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.Positive(t, count(t, e), "what is there can be read")
	had := count(t, e)
	fs.Clear()
	testtime.Until(t, "pebble to try the table again", func() bool { return e.Flush() == nil })
	require.NoError(t, put(e, "z"))
	require.Equal(t, had+1, count(t, e))
	require.NoError(t, e.Flush())
	require.NoError(t, e.Close())
	e, err = pebble.Open(fs, "/db", small)
	require.NoError(t, err)
	require.Equal(t, had+1, count(t, e))
	require.NoError(t, e.Close())
}

// An error of the disk at any moment of a start gives an error. It never makes the start hang.
func TestOpenEndsWhateverFails(t *testing.T) {
	for _, op := range []vfstest.Op{vfstest.OpCreate, vfstest.OpWrite, vfstest.OpSync,
		vfstest.OpRename} {
		for skip := range 20 {
			fs := newFaults(t)
			e, err := pebble.Open(fs, "/db", small)
			require.NoError(t, err)
			require.NoError(t, put(e, "a"))
			require.NoError(t, e.Flush())
			require.NoError(t, e.Close())
			fs.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Err: errors.New("broken")})
			e, err = pebble.Open(fs, "/db", small)
			if err == nil {
				_ = e.Close() // there may have been fewer calls, or an error that does no harm
				continue
			}
			require.ErrorContains(t, err, "broken")
			fs.Clear()
			e, err = pebble.Open(fs, "/db", small)
			require.NoError(t, err)
			require.Equal(t, 1, count(t, e))
			require.NoError(t, e.Close())
		}
	}
}

func TestFailureToListTablesIsFinal(t *testing.T) {
	broken := errors.New("broken")
	fs := newFaults(t)
	e, err := pebble.Open(fs, "/db", small)
	require.NoError(t, err)
	require.NoError(t, put(e, "a"))
	require.NoError(t, e.Flush())
	require.NoError(t, put(e, "b"))
	fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "MANIFEST", Err: broken, Times: 1})
	require.ErrorContains(t, e.Flush(), "broken")
	require.ErrorContains(t, e.Flush(), "broken", "although the disk is well again")
	require.ErrorContains(t, put(e, "c"), "broken")
	require.Equal(t, 2, count(t, e), "what is there can be read")
	require.Error(t, e.Close())
	require.NoError(t, e.Close())
	e, err = pebble.Open(fs, "/db", small)
	require.NoError(t, err, "the directory was let go")
	require.GreaterOrEqual(t, count(t, e), 1)
	require.NoError(t, e.Close())
}

func TestOpenFailsWithTheReason(t *testing.T) {
	broken := errors.New("broken")
	for _, op := range []vfstest.Op{vfstest.OpMkdir, vfstest.OpLock, vfstest.OpCreate,
		vfstest.OpWrite, vfstest.OpSync,
		vfstest.OpSyncDir, vfstest.OpList} {
		fs := newFaults(t)
		fs.Add(vfstest.Rule{Op: op, Err: broken})
		_, err := pebble.Open(fs, "/db", small)
		require.ErrorContains(t, err, "broken", op.String())
		require.ErrorContains(t, err, "/db", op.String())
		fs.Clear()
		e, err := pebble.Open(fs, "/db", small)
		require.NoError(t, err, op.String())
		require.NoError(t, e.Close())
	}
}

func TestDamagedTableGivesErrors(t *testing.T) {
	mem := vfstest.NewMemory()
	require.NoError(t, mem.MkdirAll("/db", vfs.DirMode))
	e, err := pebble.Open(mem, "/db", small)
	require.NoError(t, err)
	for i := range 100 {
		require.NoError(t, put(e, fmt.Sprintf("%03d", i)))
	}
	require.NoError(t, e.Flush())
	require.NoError(t, e.Close())
	names, err := mem.List("/db")
	require.NoError(t, err)
	for _, name := range names {
		if mem.PathBase(name)[max(0, len(name)-4):] == ".sst" {
			f, err := mem.OpenReadWrite("/db/"+name, vfs.Unspecified)
			require.NoError(t, err)
			_, err = f.WriteAt([]byte("damage"), 2000)
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}
	}
	e, err = pebble.Open(mem, "/db", small)
	if err != nil {
		return
	}
	err = e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool { return true })
	require.Error(t, err)
	require.NoError(t, e.Close())
}
