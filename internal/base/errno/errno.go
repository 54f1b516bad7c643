// Package errno tells why a call of the operating system has failed, on each system that cairn
// runs on.
//
// On Windows, constants such as syscall.ECONNREFUSED compile, but Go has invented their numbers,
// and the system returns other ones. So code that compares an error with such a constant is wrong
// there, without any sign. A rule in test/rules forbids these constants in all other code that is
// compiled for Windows.
package errno

import (
	"errors"
	"slices"
	"syscall"
)

// Errors for code that has found a condition by itself, and reports it as the system would.
const (
	AddressInUse = syscall.EADDRINUSE
	Busy         = syscall.EBUSY
)

// is reports whether err has one of the numbers, or a number with their meaning on this system.
func is(err error, numbers ...syscall.Errno) bool {
	has := func(number syscall.Errno) bool { return errors.Is(err, number) }
	return slices.ContainsFunc(numbers, func(number syscall.Errno) bool {
		return has(number) || slices.ContainsFunc(nativeNumbers[number], has)
	})
}

// IsOfSystem reports whether err comes from a call of the operating system.
func IsOfSystem(err error) bool {
	_, ok := errors.AsType[syscall.Errno](err)
	return ok
}

// IsConnectionRefused reports whether nothing listens at an address.
func IsConnectionRefused(err error) bool { return is(err, syscall.ECONNREFUSED) }

// IsConnectionReset reports whether the other side has reset a connection.
func IsConnectionReset(err error) bool { return is(err, syscall.ECONNRESET) }

// IsConnectionAborted reports whether a connection has ended before Accept could return it.
func IsConnectionAborted(err error) bool { return is(err, syscall.ECONNABORTED) }

// IsConnectionTimedOut reports whether the system has ended a connection, because the other side
// did not acknowledge data. A deadline of the program is another error.
func IsConnectionTimedOut(err error) bool { return is(err, syscall.ETIMEDOUT) }

// IsBrokenPipe reports whether a write has failed because the reader has closed its pipe or socket.
func IsBrokenPipe(err error) bool { return is(err, syscall.EPIPE) }

// IsAddressInUse reports whether another socket listens at an address.
func IsAddressInUse(err error) bool { return is(err, syscall.EADDRINUSE) }

// IsNoSpace reports whether a disk, or the user's quota on it, is full.
func IsNoSpace(err error) bool { return is(err, syscall.ENOSPC, syscall.EDQUOT) }

// IsOutOfFiles reports whether the process or the system can open no more files or sockets.
func IsOutOfFiles(err error) bool { return is(err, syscall.EMFILE, syscall.ENFILE) }

// IsOutOfMemory reports whether the system had no memory for a call.
func IsOutOfMemory(err error) bool { return is(err, syscall.ENOMEM) }

// IsReadOnly reports whether a file system accepts no changes.
func IsReadOnly(err error) bool { return is(err, syscall.EROFS) }

// IsUnmovable reports whether a rename has failed because of a mount point.
func IsUnmovable(err error) bool { return is(err, syscall.EBUSY, syscall.EXDEV) }

// IsLinkLoop reports whether the symbolic links in a path form a loop.
func IsLinkLoop(err error) bool { return is(err, syscall.ELOOP) }

// IsNotDirectory reports whether a path uses a file as a directory. On Windows, a missing directory
// gives the same error.
func IsNotDirectory(err error) bool { return is(err, syscall.ENOTDIR) }

// IsDirectory reports whether a call that needs a file got a directory.
func IsDirectory(err error) bool { return is(err, syscall.EISDIR) }

// IsInvalid reports whether a call does not apply to its arguments: for example, a file system
// cannot sync a directory, or the name that Readlink got is no link.
func IsInvalid(err error) bool { return is(err, syscall.EINVAL) }

// IsLockHeld reports whether another process holds the lock of a file.
func IsLockHeld(err error) bool { return is(err, syscall.EAGAIN) }

// IsLockHeldOrDenied reports whether err is the number that POSIX allows both for a held lock and
// for a missing permission. Only the call that has failed tells which of them it means.
func IsLockHeldOrDenied(err error) bool { return is(err, syscall.EACCES) }
