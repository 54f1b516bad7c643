//go:build unix

package datadir

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// lockedByUser reports whether it is certain that no other cairn holds the lock of an open
// directory: the lock is a shared one, or belongs to those who have started this process.
func lockedByUser(fd int) bool {
	err := tryLock(fd, unix.LOCK_SH)
	if err == nil {
		return true
	}

	var dir unix.Stat_t
	err = unix.Fstat(fd, &dir)
	return err == nil && (inheritsLock(&dir) || ancestorHasLock(fd, &dir))
}

// inheritsLock looks for the descriptor that "flock DIR COMMAND" or a shell has passed on.
func inheritsLock(dir *unix.Stat_t) bool {
	open, _ := os.ReadDir("/dev/fd") // without it, the holder stays unknown
	return slices.ContainsFunc(open, func(e os.DirEntry) bool {
		fd, err := strconv.Atoi(e.Name())
		if err != nil || !isOpenAs(dir, fd) {
			return false
		}
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		if err != nil || flags&unix.FD_CLOEXEC != 0 { // this process has opened it
			return false
		}
		return tryLock(fd, unix.LOCK_EX) == nil // only the holder can lock again
	})
}

// ancestorHasLock is for sudo and "flock --close", which pass no descriptor on. Only Linux tells.
func ancestorHasLock(fd int, dir *unix.Stat_t) bool {
	locks, _ := os.ReadFile("/proc/locks")
	return isAncestor(lockHolder(string(locks), nameInLocks(fd, dir)))
}

// lockHolder returns the process that has the exclusive lock of a file, or 0.
func lockHolder(locks, name string) int {
	for line := range strings.Lines(locks) {
		var number, file string
		var pid int
		_, err := fmt.Sscanf(line, "%s FLOCK ADVISORY WRITE %d %s", &number, &pid, &file)
		if err == nil && file == name {
			return pid
		}
	}
	return 0
}

// nameInLocks returns how /proc/locks names an open file, or "". The inode is not enough: the roots
// of two volumes have the same one. The device is that of the mount. With btrfs, Fstat has another.
func nameInLocks(fd int, file *unix.Stat_t) string {
	own := procNumber(fmt.Sprint("/proc/self/fdinfo/", fd), "mnt_id")
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(mounts)) {
		var id, parent, major, minor int
		_, err := fmt.Sscanf(line, "%d %d %d:%d", &id, &parent, &major, &minor)
		if err == nil && id == own {
			return fmt.Sprintf("%02x:%02x:%d", major, minor, file.Ino)
		}
	}
	return ""
}

func isAncestor(pid int) bool {
	for parent := os.Getppid(); parent > 0; parent = parentOf(parent) {
		if parent == pid {
			return true
		}
	}
	return false
}

// parentOf returns 0 if the parent is not known.
func parentOf(pid int) int { return procNumber(fmt.Sprintf("/proc/%d/status", pid), "PPid") }

// procNumber returns a field of a file in /proc, or 0.
func procNumber(path, field string) (n int) {
	text, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(text), "\n"+field+":")
	_, _ = fmt.Sscan(rest, &n)
	return n
}
