package errno

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// nativeNumbers has the numbers that Windows returns in the place of each POSIX error.
var nativeNumbers = map[syscall.Errno][]syscall.Errno{
	syscall.ECONNREFUSED: {windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED},
	syscall.ECONNRESET:   {windows.WSAECONNRESET, windows.ERROR_NETNAME_DELETED},
	syscall.ECONNABORTED: {windows.WSAECONNABORTED, windows.ERROR_CONNECTION_ABORTED},
	syscall.ETIMEDOUT:    {windows.WSAETIMEDOUT, windows.ERROR_SEM_TIMEOUT},
	// A write to a socket whose other side has closed gives WSAECONNABORTED.
	syscall.EPIPE:      {windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA, windows.WSAECONNABORTED},
	syscall.EADDRINUSE: {windows.WSAEADDRINUSE},

	syscall.ENOSPC: {windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL},
	syscall.EDQUOT: {windows.ERROR_DISK_QUOTA_EXCEEDED},
	syscall.EMFILE: {windows.ERROR_TOO_MANY_OPEN_FILES, windows.WSAEMFILE},
	syscall.ENFILE: {windows.WSAENOBUFS},
	syscall.ENOMEM: {windows.ERROR_NOT_ENOUGH_MEMORY, windows.ERROR_OUTOFMEMORY,
		windows.ERROR_NO_SYSTEM_RESOURCES, windows.ERROR_COMMITMENT_LIMIT},

	syscall.EROFS:   {windows.ERROR_WRITE_PROTECT},
	syscall.EXDEV:   {windows.ERROR_NOT_SAME_DEVICE},
	syscall.ELOOP:   {windows.ERROR_CANT_RESOLVE_FILENAME},
	syscall.ENOTDIR: {windows.ERROR_DIRECTORY},
	syscall.EINVAL: {windows.ERROR_INVALID_PARAMETER, windows.ERROR_INVALID_FUNCTION,
		windows.ERROR_NOT_A_REPARSE_POINT},
	// The database locks a file by opening it for itself alone.
	syscall.EAGAIN: {windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION},
}
