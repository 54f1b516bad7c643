//go:build unix

package logging

import (
	"os"

	"golang.org/x/sys/unix"
)

// withoutSignal returns a file whose writes fail if its pipe is closed. On the descriptors 1 and 2,
// Go ends the process with SIGPIPE instead. To ignore that signal would change the behaviour of a
// program that embeds a member. The garbage collector closes the copy.
func withoutSignal(f *os.File) *os.File {
	raw, err := f.SyscallConn()
	if err != nil {
		return f
	}
	_ = raw.Control(func(fd uintptr) { // after an error, f stays as it is
		if fd > 2 {
			return
		}
		if copied, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 3); err == nil {
			f = os.NewFile(uintptr(copied), f.Name())
		}
	})
	return f
}
