package vfs

import (
	"github.com/cairn-kv/cairn/internal/base/errno"
)

// IsNoSpace reports whether err says that a disk, or the user's part of it, is full.
func IsNoSpace(err error) bool { return errno.IsNoSpace(err) }

// Retry calls op again while it fails for lack of space, and wait returns true. A nil wait never
// does. op must not sync older data: after a failed sync, the system may have dropped them.
func Retry(wait func() bool, op func() error) error {
	for {
		if err := op(); !IsNoSpace(err) || wait == nil || !wait() {
			return err
		}
	}
}

// Share returns most, or a sixteenth of the disk of dir if that is less. dir need not exist yet.
func Share(fs FS, dir string, most int64) int64 {
	u, err := fs.GetDiskUsage(dir)
	if IsNotExist(err) {
		u, err = fs.GetDiskUsage(fs.PathDir(dir))
	}
	if err != nil || u.TotalBytes == 0 { // not every file system can tell
		return most
	}
	return min(most, int64(u.TotalBytes/16))
}
