package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// openLarge returns nil unless a name is that of a regular file of several steps.
func openLarge(name string) *os.File {
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() ||
		info.Size() <= freeStep {
		return nil
	}
	f, _ := os.OpenFile(name, os.O_RDWR|unix.O_NOFOLLOW, 0)
	return f
}

// lastUser reports whether nobody else can read a file. A backup may have it open, or have a hard
// link to it. The kernel grants a write lease only to the sole user of a file.
func lastUser(f *os.File) bool {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil || st.Nlink > 0 {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	}
	return err == nil
}
