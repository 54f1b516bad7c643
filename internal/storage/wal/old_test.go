package wal

import (
	"strings"
	"syscall"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestEntriesBeforeASnapshotAreGone(t *testing.T) {
	for _, index := range []uint64{8, 10, 20} {
		fs := newFS(t)
		l := mustCreate(t, fs, Options{})
		require.NoError(t, l.Append(hard(1, 0, 3), run(1, 1, 10), true))
		require.NoError(t, l.Mark(Mark{Index: index, Term: 2}))
		require.NoError(t, l.Append(hard(2, 0, index+2), run(2, index+1, index+2), true))
		for range 2 {
			_, err := l.Entries(7, 8, 100)
			require.ErrorIs(t, err, ErrGone)
			got, err := l.Entries(index+1, index+2, 100)
			require.NoError(t, err)
			require.Len(t, got, 2)
			require.NoError(t, l.Close())
			l, _ = mustOpen(t, fs, Options{})
		}
	}
}

// One segment of a quiet member has the marks of weeks, and a start reads them all.
func TestAReleaseFreesTheMarksOfAStart(t *testing.T) {
	fs := newFS(t)
	l := mustCreate(t, fs, Options{})
	for i := range uint64(100) {
		require.NoError(t, l.Append(hard(1, 0, i+1), run(1, i+1, i+1), true))
		require.NoError(t, l.Mark(Mark{Index: i + 1, Term: 1}))
	}
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fs, Options{})
	require.NoError(t, l.Release(100))
	require.Less(t, cap(l.marks), 10)
}

// released returns a log with 20 entries, each in a segment of its own. It needs only the last one.
func released(t *testing.T, fs vfs.FS) *Log {
	l := mustCreate(t, fs, Options{SegmentSize: 1000})
	for i := range uint64(20) {
		e := entry(1, i+1, strings.Repeat("x", 1000))
		require.NoError(t, l.Append(hard(1, 0, i+1), []*raftpb.Entry{e}, true))
	}
	require.NoError(t, l.Mark(Mark{Index: 20, Term: 1}))
	require.NoError(t, l.Release(20))
	return l
}

// pruned prunes a log often enough, and counts the files of old segments.
func pruned(t *testing.T, l *Log, keep int64) int {
	for range 10 {
		require.NoError(t, l.Prune(keep))
	}
	old, err := listFiles(l.fs, l.dir, oldSuffix)
	require.NoError(t, err)
	return len(old)
}

// smallDisk has 5000 free bytes, and no space for the name of an old segment if full is set.
type smallDisk struct {
	vfs.FS
	full bool
}

func (smallDisk) GetDiskUsage(string) (pvfs.DiskUsage, error) {
	return pvfs.DiskUsage{AvailBytes: 5000}, nil
}

func (d smallDisk) Rename(from, to string) error {
	if d.full && strings.HasSuffix(to, oldSuffix) {
		return syscall.ENOSPC
	}
	return d.FS.Rename(from, to)
}

func TestOldSegmentsHaveBounds(t *testing.T) {
	fs := newFS(t)
	l := released(t, fs)
	require.Equal(t, 19, pruned(t, l, 1<<20))
	require.Equal(t, 5, pruned(t, l, 6000))
	_, err := l.Entries(14, 20, 2000)
	require.ErrorIs(t, err, ErrGone)
	got, err := l.Entries(15, 20, 2000)
	require.NoError(t, err)
	require.Len(t, got, 2)

	require.NoError(t, vfs.WriteFile(fs, l.path(l.old[0].name), []byte("damaged")))
	_, err = l.Entries(15, 20, 2000)
	require.Error(t, err)
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fs, Options{})
	require.Zero(t, pruned(t, l, 1<<20), "a start has no use for them")

	require.Equal(t, 2, pruned(t, released(t, smallDisk{FS: newFS(t)}), 1<<20))
	require.Zero(t, pruned(t, released(t, smallDisk{newFS(t), true}), 1<<20))
}
