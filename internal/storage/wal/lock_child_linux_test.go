package wal

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A program that embeds a member may start a child process at any moment.
func TestACopyOfTheDescriptorKeepsNoLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "segment")
	lock := func() (vfs.File, error) {
		f, err := vfs.OS().OpenReadWrite(path, vfs.Unspecified)
		require.NoError(t, err)
		return lockFile(f)
	}
	first, err := lock()
	require.NoError(t, err)
	refused, err := lock()
	require.Error(t, err)
	require.NoError(t, refused.Close())
	refused, err = lock()
	require.Error(t, err, "the close of a refused file has ended the lock")
	require.NoError(t, refused.Close())

	inChild, err := unix.Dup(int(first.Fd()))
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Close(inChild)) }()
	require.NoError(t, first.Close())
	second, err := lock()
	require.NoError(t, err)
	require.NoError(t, second.Close())
}
