package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestLogOnANewVolume(t *testing.T) {
	fs := newFS(t)
	for _, dir := range []string{"lost+found", UnfinishedDir} { // a crash has left the second
		require.NoError(t, fs.MkdirAll("/m/wal/"+dir, vfs.DirMode))
	}
	require.NoError(t, mustCreate(t, fs, Options{SegmentSize: 4096}).Close())
	l, rec := mustOpen(t, fs, Options{SegmentSize: 4096})
	require.NoError(t, l.Close())
	require.Equal(t, testMeta, rec.Metadata)
	names, err := fs.List("/m/wal")
	require.NoError(t, err)
	require.Contains(t, names, "lost+found")
	require.NotContains(t, names, UnfinishedDir)
}
