package wal

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// requireFirst opens a log with its old segments, and checks which entries it has.
func requireFirst(t *testing.T, fs vfs.FS, first, last uint64) {
	l, _ := mustOpen(t, fs, Options{})
	l.IndexOld(t.Context())
	pruned(t, l, math.MaxInt64)
	got, err := l.Entries(first, last, math.MaxInt)
	require.NoError(t, err)
	require.Len(t, got, int(last+1-first))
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
