package vfs

import (
	"errors"
	"os"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

// IsLocked reports whether an error of FS.Lock says that somebody holds the lock. Other errors,
// such as a missing permission, must not send the operator in search of another process.
func IsLocked(err error) bool {
	_, ofOpen := errors.AsType[*os.PathError](err)
	switch {
	case err == nil:
		return false
	case errno.IsLockHeldOrDenied(err):
		return !ofOpen
	}
	// Pebble has no value for the second error.
	return errno.IsLockHeld(err) || strings.Contains(err.Error(), "lock held by")
}
