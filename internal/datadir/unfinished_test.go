package datadir

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestAFailedRestoreLeavesTheEmptyDirectoriesOfTheUser(t *testing.T) {
	fs := vfstest.NewMemory()
	require.NoError(t, fs.MkdirAll("/volume/empty", vfs.DirMode))
	s, err := Dir{FS: fs, Path: "/volume/empty/new/data"}.Scan()
	require.NoError(t, err)
	missing, err := s.missing()
	require.NoError(t, err)
	require.NoError(t, fs.MkdirAll(s.Staging.Path, vfs.DirMode))

	removeEmpty(fs, missing)
	left, err := fs.List("/volume/empty")
	require.NoError(t, err)
	require.Empty(t, left)
}

// The next run deletes an outside log only if it ends with that entry.
func TestTheNoteOfAnOutsideLogNamesItsLastEntry(t *testing.T) {
	fs := vfstest.NewMemory()
	s, err := Dir{FS: fs, Path: "/data", WALPath: "/logs/wal"}.Scan()
	require.NoError(t, err)
	require.NoError(t, fs.MkdirAll(s.Staging.Path, vfs.DirMode))
	_, err = s.placeLog([]*raftpb.Entry{{Index: new(uint64(5))}, {Index: new(uint64(6))}})
	require.NoError(t, err)

	note, err := vfs.ReadFile(fs, fs.PathJoin(s.Staging.Path, layout.PlaceFile), 1000)
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(string(note), "\n6\n"), "%q", note)
}
