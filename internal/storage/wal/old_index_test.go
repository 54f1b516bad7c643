package wal

import (
	"context"
	"math"
	"strings"
	"syscall"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// requireFirst opens a log with its old segments, and checks which entries it has.
func requireFirst(t *testing.T, fs vfs.FS, first, last uint64) {
	l, _ := mustOpen(t, fs, Options{})
	l.KeepOld()
	pruned(t, l, math.MaxInt64)
	require.NoError(t, l.IndexOld(t.Context(), first))
	got, err := l.Entries(first, last, math.MaxInt)
	require.NoError(t, err)
	require.Len(t, got, int(last+1-first))
	for _, from := range []uint64{first - 1, 1} {
		require.NoError(t, l.IndexOld(t.Context(), from))
	}
	_, err = l.Entries(first-1, last, 1)
	require.ErrorIs(t, err, ErrGone)
	require.NoError(t, l.Close())
}

func TestOldSegmentsOutliveAStart(t *testing.T) {
	fs := newFS(t)
	l := released(t, fs)
	old := l.old
	require.NoError(t, l.Close())
	requireFirst(t, fs, 1, 20)
	require.NoError(t, fs.Remove(l.path(old[4].name)))
	requireFirst(t, fs, old[5].index, 20)
	require.NoError(t, vfs.WriteFile(fs, l.path(old[9].name), []byte("damaged")))
	requireFirst(t, fs, old[10].index, 20)
}

// openedFS records the old segments that are opened.
type openedFS struct {
	vfs.FS
	opened []string
	err    error
}

func (fs *openedFS) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	if _, err := fs.Stat(name); err == nil && strings.HasSuffix(name, oldSuffix) {
		fs.opened = append(fs.opened, fs.PathBase(name))
		if fs.err != nil {
			return nil, fs.err
		}
	}
	return fs.FS.Open(name, opts...)
}

// reopenedWithOld returns a log that has kept the old segments of released.
func reopenedWithOld(t *testing.T) (*Log, *openedFS, []segment) {
	fs := &openedFS{FS: newFS(t)}
	l := released(t, fs)
	old := l.old
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fs, Options{})
	l.KeepOld()
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l, fs, old
}

func TestOnlyTheOldSegmentsThatSomebodyNeedsAreRead(t *testing.T) {
	l, fs, old := reopenedWithOld(t)
	require.NoError(t, l.IndexOld(t.Context(), 20))
	require.Equal(t, len(old), pruned(t, l, math.MaxInt64))
	require.Empty(t, fs.opened)

	n := len(old)
	for _, s := range []segment{old[n-1], old[n-3], old[n-2], old[n-3]} {
		require.NoError(t, l.IndexOld(t.Context(), s.index))
		_, err := l.Term(s.index)
		require.NoError(t, err)
	}
	// A scan ends at the first record of the segment that the one before it has begun with.
	require.Equal(t, []string{old[n-1].name, old[n-3].name, old[n-2].name, old[n-1].name},
		fs.opened)
	require.Equal(t, n, pruned(t, l, math.MaxInt64))
	require.Zero(t, pruned(t, l, 0))
}

func TestOldSegmentsBehindDamageAreReadOnceAndDeleted(t *testing.T) {
	l, fs, old := reopenedWithOld(t)
	require.NoError(t, vfs.WriteFile(fs, l.path(old[9].name), []byte("damaged")))
	require.NoError(t, l.IndexOld(t.Context(), old[5].index))
	fs.opened = nil
	require.NoError(t, l.IndexOld(t.Context(), old[2].index))
	require.Empty(t, fs.opened)
	require.Equal(t, len(old)-10, pruned(t, l, math.MaxInt64))
}

func TestAnInterruptedIndexGivesNoOldSegmentUp(t *testing.T) {
	l, fs, old := reopenedWithOld(t)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, l.IndexOld(canceled, 1), context.Canceled)
	fs.err = syscall.EMFILE
	require.ErrorIs(t, l.IndexOld(t.Context(), 1), syscall.EMFILE)
	fs.err = nil
	require.Equal(t, len(old), pruned(t, l, math.MaxInt64))
	require.NoError(t, l.IndexOld(t.Context(), 1))
	got, err := l.Entries(1, 20, math.MaxInt)
	require.NoError(t, err)
	require.Len(t, got, 20)
}

// The entries before the snapshot of another member may never have been committed.
func TestOldSegmentsBeforeASnapshotStayGone(t *testing.T) {
	fs := newFS(t)
	l := released(t, fs)
	large := func(term, index uint64) []*raftpb.Entry {
		return []*raftpb.Entry{entry(term, index, strings.Repeat("x", 1000))}
	}
	require.NoError(t, l.Append(nil, large(1, 21), true))
	require.NoError(t, l.Mark(Mark{Index: 21, Term: 2}))
	for i := uint64(22); i <= 25; i++ {
		require.NoError(t, l.Append(hard(2, 0, i), large(2, i), true))
	}
	require.NoError(t, l.Mark(Mark{Index: 25, Term: 2}))
	require.NoError(t, l.Release(25))
	require.NoError(t, l.Close())
	requireFirst(t, fs, 22, 25)
}
