package vfs_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// /proc reports no blocks, as ramfs does, and the test needs no right to mount it.
func TestADiskWithoutASizeIsNotFull(t *testing.T) {
	_, err := vfs.OS().GetDiskUsage("/proc")
	require.Error(t, err)
	require.False(t, vfs.IsNotExist(err))
}
