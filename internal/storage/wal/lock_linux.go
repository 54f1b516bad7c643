package wal

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const noDescriptor = ^uintptr(0)

// lockFile locks a segment itself, as etcd does, so that neither of the two opens a log that the
// other one writes. The caller closes the result, also after an error.
func lockFile(f vfs.File) (vfs.File, error) {
	if f.Fd() == noDescriptor {
		return f, nil
	}
	err := setLock(f, unix.F_WRLCK)
	if unsupported(err) {
		return f, nil
	}
	return lockedFile{f}, err
}

func setLock(f vfs.File, kind int16) error {
	whole := unix.Flock_t{Type: kind, Whence: io.SeekStart}
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &whole)
}

// lockedFile ends its lock itself. A child process has a copy of each descriptor until it has
// started its program, and would keep the lock beyond Close.
type lockedFile struct{ vfs.File }

func (f lockedFile) Close() error {
	_ = setLock(f.File, unix.F_UNLCK) // otherwise the lock ends with the last copy
	return f.File.Close()
}

// unsupported reports whether the file system cannot do something optional.
func unsupported(err error) bool {
	return errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINVAL) ||
		errors.Is(err, unix.ENOSYS)
}
