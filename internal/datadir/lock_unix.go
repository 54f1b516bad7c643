//go:build unix

package datadir

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// lockedByOther locks a directory until it is closed, if its file system can do that.
func lockedByOther(dir vfs.File) bool {
	return errors.Is(unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK)
}
