package vfs

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"syscall"
)

// IsLocked reports whether an error of FS.Lock says that somebody holds the lock. Other errors,
// such as a missing permission, must not send the operator in search of another process.
func IsLocked(err error) bool {
	const sharingViolation = syscall.Errno(32) // of Windows
	_, ofOpen := errors.AsType[*os.PathError](err)
	switch {
	case err == nil:
		return false
	case errors.Is(err, syscall.EACCES): // POSIX allows it for a held lock, too
		return !ofOpen
	case runtime.GOOS == "windows":
		if errors.Is(err, sharingViolation) {
			return true
		}
	}
	// Pebble has no value for the second error.
	return errors.Is(err, syscall.EAGAIN) || strings.Contains(err.Error(), "lock held by")
}
