//go:build unix

package datadir

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// lockDirectory keeps other cairns out of a directory, if its file system has locks. The result
// closes dir.
//
// The lock is that of a file. The lock of the directory itself is for 0.9.0, which makes the
// file only below "flock DIR". It also serves where nobody can make the file, as on a full disk.
func lockDirectory(fs vfs.FS, dir vfs.File, path string) (io.Closer, error) {
	fd := int(dir.Fd())
	err := tryLock(fd, unix.LOCK_EX)
	hasDirectory := err == nil
	switch {
	case hasDirectory:
	case !errors.Is(err, unix.EWOULDBLOCK):
		return dir, nil
	case !lockedByUser(fd):
		return nil, errInUse
	}

	file, err := fs.OpenReadWrite(path, vfs.Unspecified)
	if err != nil {
		if _, missing := os.Lstat(path); hasDirectory && vfs.IsNotExist(missing) {
			return lockedFile{dir}, nil
		}
		return nil, err
	}
	err = lockNamed(int(file.Fd()), path)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return fileLock{fs: fs, path: path, file: lockedFile{file}, dir: lockedFile{dir}}, nil
}

func tryLock(fd, how int) error { return unix.Flock(fd, how|unix.LOCK_NB) }

// lockNamed locks an open file, unless its last holder has deleted it meanwhile.
func lockNamed(fd int, path string) error {
	err := tryLock(fd, unix.LOCK_EX)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return errInUse
	}
	if err != nil {
		return &os.PathError{Op: "lock", Path: path, Err: err}
	}

	var named unix.Stat_t
	err = unix.Stat(path, &named)
	if err != nil || !isOpenAs(&named, fd) {
		return errInUse
	}
	return nil
}

func isOpenAs(file *unix.Stat_t, fd int) bool {
	var open unix.Stat_t
	err := unix.Fstat(fd, &open)
	return err == nil && open.Dev == file.Dev && open.Ino == file.Ino
}

// lockedFile ends its lock itself. A child process has a copy of each descriptor until it has
// started its program, and would keep the lock beyond Close.
type lockedFile struct{ vfs.File }

func (f lockedFile) Close() error {
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // otherwise the lock ends with the last copy
	return f.File.Close()
}

// fileLock is a held layout.NamesLock.
type fileLock struct {
	fs   vfs.FS
	path string
	file vfs.File
	dir  vfs.File
}

func (l fileLock) Close() error {
	_ = l.fs.Remove(l.path) // a file that stays stops nobody, and the next holder deletes it
	return errors.Join(l.file.Close(), l.dir.Close())
}
