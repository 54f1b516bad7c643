package vfs_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestAReplacedFileIsWholeAfterALossOfPower(t *testing.T) {
	const none = vfstest.Op(0)
	for _, op := range []vfstest.Op{none, vfstest.OpCreate, vfstest.OpWrite, vfstest.OpSync,
		vfstest.OpRename, vfstest.OpSyncDir} {
		disk := vfstest.NewMemory()
		require.NoError(t, vfs.ReplaceFile(disk, "/file", []byte("old")))
		faults := vfstest.NewFaults(disk, 1)
		faults.Add(vfstest.Rule{Op: op, Err: syscall.EIO})
		failure := vfs.ReplaceFile(faults, "/file", []byte("new"))
		require.Equal(t, op != none, failure != nil, op)
		for seed := range uint64(20) {
			got, err := vfs.ReadFile(disk.Crash(seed, vfstest.Loss{KeepPercent: 50}), "/file", 3)
			require.NoError(t, err)
			require.True(t, string(got) == "new" || failure != nil && string(got) == "old", op)
		}
	}
}
