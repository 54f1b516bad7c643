//go:build unix

package vfs

import (
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

func fixedParent(name string) bool {
	parent, err := os.Stat(filepath.Dir(name))
	if err != nil {
		return false
	}
	if unix.Access(filepath.Dir(name), unix.W_OK) != nil {
		return true
	}
	// In a sticky directory, only an owner may rename.
	info, err := os.Lstat(name)
	me := uint32(os.Geteuid())
	return err == nil && parent.Mode()&os.ModeSticky != 0 && me != 0 &&
		statOf(info).Uid != me && statOf(parent).Uid != me
}

// otherDevice finds mount points without a table, and subvolumes of btrfs.
func otherDevice(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() { // the files of an overlay have the devices of its layers
		return false
	}
	parent, err := os.Stat(filepath.Dir(dir))
	return err == nil && statOf(info).Dev != statOf(parent).Dev
}

func statOf(info os.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
