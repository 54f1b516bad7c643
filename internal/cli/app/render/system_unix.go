//go:build unix

package render

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

func accessOf(info fs.FileInfo) access {
	stat := info.Sys().(*syscall.Stat_t)
	return access{info.Mode().Perm(), int(stat.Uid), int(stat.Gid)}
}

// setAccess returns what the file has got. It goes on if the process may not set the owner or the
// group: checkReaders judges that.
func setAccess(f *os.File, want access) (access, error) {
	chown := func(uid, gid int) error {
		if uid == -1 && gid == -1 {
			return nil
		}
		return f.Chown(uid, gid)
	}
	for _, err := range []error{chown(-1, want.gid), f.Chmod(want.mode), chown(want.uid, -1)} {
		if err != nil && !errors.Is(err, fs.ErrPermission) && !errno.IsInvalid(err) {
			return access{}, err
		}
	}
	info, err := f.Stat()
	if err != nil {
		return access{}, err
	}
	return accessOf(info), nil
}

// tryLock locks a file until it is closed, or until the process ends.
func tryLock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// releaseLock ends a lock at once. After a mere close, it would last while a command that is about
// to start has a copy of the descriptor.
func releaseLock(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }
