package wal

import (
	"path"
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

// overtaken calls first before it deletes the directory for the first segment.
type overtaken struct {
	vfs.FS
	first func()
}

func (o *overtaken) RemoveAll(name string) error {
	if first := o.first; first != nil && path.Base(name) == UnfinishedDir {
		o.first = nil
		first()
	}
	return o.FS.RemoveAll(name)
}

func TestASecondCreateReplacesNoLog(t *testing.T) {
	fs, o := newFS(t), Options{SegmentSize: 4096}
	require.NoError(t, fs.MkdirAll("/m/wal", vfs.DirMode))
	slow := &overtaken{fs, func() { require.NoError(t, mustCreate(t, fs, o).Close()) }}
	_, err := Create(slow, "/m/wal", Metadata{NodeID: 77, ClusterID: 78}, o)
	require.ErrorContains(t, err, "not empty")
	rec, err := Load(fs, "/m/wal")
	require.NoError(t, err)
	require.Equal(t, testMeta, rec.Metadata)
}
