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
	return err == nil && (inheritsLock(&dir) || ancestorHasLock(&dir))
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
func ancestorHasLock(dir *unix.Stat_t) bool {
	locks, _ := os.ReadFile("/proc/locks")
	inode := fmt.Sprint(":", dir.Ino) // with btrfs, the device there is not that of Fstat
	for line := range strings.Lines(string(locks)) {
		var number, file string
		var pid int
		_, err := fmt.Sscanf(line, "%s FLOCK ADVISORY WRITE %d %s", &number, &pid, &file)
		if err == nil && strings.HasSuffix(file, inode) && isAncestor(pid) {
			return true
		}
	}
	return false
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
func parentOf(pid int) (parent int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	_, _ = fmt.Sscan(rest, &parent)
	return parent
}
