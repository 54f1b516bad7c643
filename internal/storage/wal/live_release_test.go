package wal

import (
	"syscall"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// afterCloseFS calls a function after a reader has closed a file.
type afterCloseFS struct {
	vfs.FS
	closed func()
}

func (fs afterCloseFS) Open(path string, opts ...pvfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(path, opts...)
	return afterCloseFile{f, fs.closed}, err
}

type afterCloseFile struct {
	vfs.File
	closed func()
}

func (f afterCloseFile) Close() error {
	defer f.closed()
	return f.File.Close()
}

func TestAVerificationSkipsTheSegmentsThatAReleaseHasOvertaken(t *testing.T) {
	l := openWithSegments(t)
	for i := uint64(41); i <= 80; i++ {
		require.NoError(t, l.Append(hard(1, 1, i), run(1, i, i), true))
	}
	require.NoError(t, l.Mark(Mark{Index: 80, Term: 1, ConfState: conf}))
	require.Greater(t, len(l.segments), 2)

	plain := l.fs
	l.fs = afterCloseFS{plain, func() {
		l.fs = plain
		l.unpin() // as between two segments
		require.NoError(t, l.Release(80))
	}}
	require.NoError(t, verifyOnDisk(t, l))
	require.Len(t, l.segments, 1)
}

func TestASegmentIsReleasedOnlyIfNoCrashBringsItBack(t *testing.T) {
	l := openWithSegments(t)
	first := l.segments[0].seq
	require.NoError(t, l.Mark(Mark{Index: 40, Term: 1, ConfState: conf}))
	require.NoError(t, l.Release(40))

	faults := vfstest.NewFaults(l.fs, 1)
	l.fs = faults
	faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Err: syscall.EIO, Times: 1})
	require.False(t, l.Released(first))
	require.True(t, l.Released(first))
}
