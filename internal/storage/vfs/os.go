package vfs

import (
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// OS is the operating system's file system. What it creates is for the owner
// only: files get FileMode.
func OS() FS { return osFS{FS: vfs.Default} }

type osFS struct {
	vfs.FS
	owner owner
}

var _ Truncater = osFS{}

func (o osFS) private(name string, f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	o.adopt(name)
	return f, nil
}

func (o osFS) Create(name string, c WriteCategory) (File, error) {
	f, err := o.FS.Create(name, c)
	return o.private(name, f, err)
}

func (o osFS) OpenReadWrite(name string, c WriteCategory, opts ...vfs.OpenOption) (File, error) {
	_, statErr := os.Lstat(name)
	f, err := o.FS.OpenReadWrite(name, c, opts...)
	if err != nil || statErr == nil {
		return f, err
	}
	return o.private(name, f, nil)
}

func (o osFS) Lock(name string) (io.Closer, error) {
	_, statErr := os.Lstat(name)
	l, err := o.FS.Lock(name)
	if err == nil && statErr != nil { // an existing file keeps what its owner has allowed
		o.adopt(name)
	}
	return l, err
}

// adopt gives a new file its mode and its owner. The mode is only a precaution: the directory
// protects the file, too, and some file systems have no modes.
func (o osFS) adopt(name string) {
	_ = os.Chmod(name, FileMode)
	o.owner.take(name, FileMode)
}

// GetDiskUsage implements FS. Some file systems, such as ramfs, report zeros for "unknown". That
// becomes an error here, so that no caller can take such a disk for a full one.
func (o osFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	u, err := o.FS.GetDiskUsage(path)
	if err == nil && u.TotalBytes == 0 {
		return u, vfs.ErrUnsupported
	}
	return u, err
}

// Truncate implements Truncater.
func (o osFS) Truncate(name string, size int64) error { return os.Truncate(name, size) }

// Unwrap implements FS.
func (o osFS) Unwrap() FS { return o.FS }
