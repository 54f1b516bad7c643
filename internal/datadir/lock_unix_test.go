//go:build unix

package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
)

// Release 0.9.0 looks at the lock of the directory, and a later one may look only at the file.
func TestTheLockOfNamesHoldsTheDirectoryAndTheFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, layout.NamesLock)
	lock, err := Dir{Path: dir}.lockNames()
	require.NoError(t, err)
	for _, path := range []string{dir, file} {
		other, err := os.Open(path)
		require.NoError(t, err)
		require.ErrorIs(t, tryLock(int(other.Fd()), unix.LOCK_EX), unix.EWOULDBLOCK, path)
		require.NoError(t, other.Close())
	}

	require.NoError(t, lock.Close())
	require.NoFileExists(t, file)
}
