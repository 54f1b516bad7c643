package pebble_test

import (
	"fmt"
	"iter"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

const seriesKeys = 1500 // for several tables

func series(prefix string) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for i := range seriesKeys {
			if !yield(fmt.Appendf(nil, "%s%04d", prefix, i), make([]byte, 100)) {
				return
			}
		}
	}
}

// commitSeries commits three keys, and then a batch like that of a large deletion. That batch
// leaves the key a, two series and three other keys.
func commitSeries(t *testing.T, e engine.Engine) {
	for _, key := range []string{"a", "b", "d0007"} {
		require.NoError(t, put(e, key))
	}
	b := e.NewBatch()
	b.Set(engine.Key, []byte("b2"), nil)
	b.DeleteRange(engine.Key, []byte("b"), []byte("e"))
	b.SetAll(engine.Key, series("d"))
	b.SetAll(engine.Key, series("f"))
	for _, key := range []string{"g", "e", "c"} {
		b.Set(engine.Key, []byte(key), nil)
	}
	b.Set(engine.Meta, []byte("applied"), []byte("3"))
	require.NoError(t, e.Commit(b))
}

// The batch is durable without a Flush, so it was never in pebble's memory.
func TestLargeSeriesAreWrittenAsTables(t *testing.T) {
	h := newHarness(t)
	e := h.Open(t)
	commitSeries(t, e)
	require.Equal(t, 2*seriesKeys+4, count(t, e))
	e = h.(*harness).Crash(t, e, 0)
	require.Equal(t, 2*seriesKeys+4, count(t, e))
	applied, _, err := e.Get(engine.Meta, []byte("applied"))
	require.NoError(t, err)
	require.Equal(t, "3", string(applied))
	require.NoError(t, e.(*pebble.Engine).Defragment(t.Context()), "the tables can be merged")
	require.Equal(t, 2*seriesKeys+4, count(t, e))
}

// The tables are durable at once. So the batches before them must be durable, too.
func TestLargeSeriesFlushTheBatchesBefore(t *testing.T) {
	h := newHarness(t)
	e := h.Open(t)
	require.NoError(t, put(e, "a"))
	b := e.NewBatch()
	b.SetAll(engine.Key, series("d"))
	require.NoError(t, e.Commit(b))
	want := count(t, e)
	require.Equal(t, want, count(t, h.(*harness).Crash(t, e, 0)))
}

func TestFailedSeriesLeavesNoFiles(t *testing.T) {
	fs := newFaults(t)
	e, err := pebble.Open(fs, "/db", small)
	require.NoError(t, err)
	defer e.Close()
	fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: "temporary.000002", Err: syscall.ENOSPC})
	commitSeries(t, e)
	require.ErrorIs(t, e.Flush(), syscall.ENOSPC)
	names, err := fs.List("/db")
	require.NoError(t, err)
	for _, name := range names {
		require.NotContains(t, name, "temporary")
	}
}

// With any amount of free space, a crash leaves the whole batch or nothing of it.
func TestLargeSeriesOnAFullDisk(t *testing.T) {
	seen := map[bool]bool{}
	for free := int64(0); free < 500_000; free += 25_000 {
		h := newHarness(t).(*harness)
		fs := vfstest.NewFaults(h.fs, 1)
		e, err := pebble.Open(fs, "/data/db", small)
		require.NoError(t, err)
		fs.Limit(free)
		commitSeries(t, e)
		flushed := e.Flush() == nil
		seen[flushed] = true
		h.fs = h.fs.Crash(0, vfstest.Loss{})
		_ = e.Close()
		if keys := count(t, h.Open(t)); flushed || keys > 3 {
			require.Equal(t, 2*seriesKeys+4, keys, "%d bytes free", free)
		}
	}
	require.Len(t, seen, 2, "some disks are too small, and others are not")
}
