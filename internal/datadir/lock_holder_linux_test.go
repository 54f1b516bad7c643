package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestTheLockOfAnotherVolumeDoesNotCount(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	require.NoError(t, err)
	defer func() { require.NoError(t, dir.Close()) }()
	fd := int(dir.Fd())
	var stat unix.Stat_t
	require.NoError(t, unix.Fstat(fd, &stat))

	name := nameInLocks(fd, &stat)
	other := fmt.Sprintf("1: FLOCK  ADVISORY  WRITE 7 fff:ff:%d 0 EOF\n", stat.Ino)
	own := fmt.Sprintf("2: FLOCK  ADVISORY  WRITE 8 %s 0 EOF\n", name)
	require.Zero(t, lockHolder(other, name))
	require.Equal(t, 8, lockHolder(other+own, name))
}

func TestALockFileThatWasReplacedIsNoLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	file, err := os.Create(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()

	require.NoError(t, os.Remove(path))
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.ErrorIs(t, lockNamed(int(file.Fd()), path), errInUse)
}
