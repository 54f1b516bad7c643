package datadir

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func TestAnUnreadableLogIsNoFirstStart(t *testing.T) {
	fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
	d, o := Dir{FS: fs, Path: "data"}, wal.Options{SegmentSize: 4096}
	require.False(t, d.now().HasLog)
	require.NoError(t, d.CreateLog(1, 1, nil, o))
	fs.Add(vfstest.Rule{Op: vfstest.OpList, Err: syscall.EIO})
	_, err := d.Scan()
	require.ErrorIs(t, err, syscall.EIO)
	_, _, err = d.OpenLog(o)
	require.ErrorIs(t, err, syscall.EIO)
	require.ErrorIs(t, d.CreateLog(1, 1, nil, o), syscall.EIO)
}
