package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestOneReadPassesTheHardStatesBetweenEntries(t *testing.T) {
	l := openWithSegments(t)
	entries, err := l.readPlace(2, 3)
	require.NoError(t, err)
	require.Equal(t, show(t, run(1, 2, 3)), show(t, entries))
}

func TestEntriesOfAnotherLogAreRefused(t *testing.T) {
	logOf := func(term uint64) *Log {
		l := mustCreate(t, newFS(t), Options{SegmentSize: 1024})
		t.Cleanup(func() { require.NoError(t, l.Close()) })
		require.NoError(t, l.Append(hard(term, 1, 1), run(term, 1, 1), true))
		return l
	}
	l, other := logOf(1), logOf(2)
	content, err := vfs.ReadFile(other.fs, other.path(other.segments[0].name), 1024)
	require.NoError(t, err)
	overwrite(t, l, l.segments[0], 0, content)

	_, err = l.Entries(1, 1, 1024)
	require.ErrorContains(t, err, "is not entry 1 of term 1")
}

func TestPruneDeletesFewSegmentsAndOnlyBeyondItsLimit(t *testing.T) {
	l := openWithSegments(t)
	for i := uint64(41); i <= 200; i++ {
		require.NoError(t, l.Append(hard(1, 1, i), run(1, i, i), true))
	}
	require.NoError(t, l.Mark(Mark{Index: 200, Term: 1, ConfState: conf}))
	require.NoError(t, l.Release(200))
	require.Empty(t, l.takeOld(sizeOf(l.old)))
	require.Len(t, l.takeOld(0), pruneAtOnce)
	require.NotEmpty(t, l.old)
}
