// Package durable writes small files so that a loss of power cannot take them back. It uses only
// the standard library, because the client needs it, too. Package vfs offers it for a vfs.FS.
package durable

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

// FS has the steps of a durable write.
type FS interface {
	// WriteFile creates or overwrites a file, and syncs its content.
	WriteFile(path string, data []byte) error
	Rename(from, to string) error
	SyncDir(dir string) error
}

// Replace gives a file its content. A crash leaves the old content or the new one, and perhaps the
// file path.tmp. Only one caller at a time may write a path.
func Replace(fs FS, path string, data []byte) error {
	temp := path + ".tmp"
	if err := fs.WriteFile(temp, data); err != nil {
		return err
	}
	return Rename(fs, temp, path)
}

// Rename moves a file or a directory whose content is synced. It syncs the new name first, so no
// crash loses both names.
func Rename(fs FS, from, to string) error {
	if err := fs.Rename(from, to); err != nil {
		return err
	}
	err := fs.SyncDir(filepath.Dir(to))
	if err != nil || filepath.Dir(from) == filepath.Dir(to) {
		return err
	}
	return fs.SyncDir(filepath.Dir(from))
}

// Create makes a file of OS that must not exist yet. An error leaves no new file.
func Create(path string, data []byte) error {
	if err := writeNew(path, data); err != nil {
		return err
	}
	if err := OS.SyncDir(filepath.Dir(path)); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

func writeNew(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// OS is the file system of the operating system. Only the owner may read its new files.
var OS FS = osFS{}

type osFS struct{}

// WriteFile does not write into an old file, which may be a link or have a wider mode.
func (osFS) WriteFile(path string, data []byte) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return writeNew(path, data)
}

func (osFS) Rename(from, to string) error { return os.Rename(from, to) }

// SyncDir accepts a directory that can never be synced. Users save files on Windows, on network
// shares, and in directories that they may not read.
func (osFS) SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(dir)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if errors.Is(err, os.ErrPermission) || errno.IsInvalid(err) ||
		errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
