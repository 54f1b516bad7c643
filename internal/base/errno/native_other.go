//go:build !windows

package errno

import "syscall"

// nativeNumbers is empty, because the constants of package syscall are this system's own.
var nativeNumbers map[syscall.Errno][]syscall.Errno
