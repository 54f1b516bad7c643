package testtime

import (
	"syscall"
	"time"
)

// CPU returns the processor time that this process has used. Other work on the machine does not
// change it.
func CPU() time.Duration {
	// Both calls fail only for wrong arguments.
	self, _ := syscall.GetCurrentProcess()
	var created, exited, kernel, user syscall.Filetime
	_ = syscall.GetProcessTimes(self, &created, &exited, &kernel, &user)
	return lengthOf(kernel) + lengthOf(user)
}

// lengthOf converts a length of time. Filetime.Nanoseconds would take it for a date.
func lengthOf(t syscall.Filetime) time.Duration {
	return time.Duration(int64(t.HighDateTime)<<32|int64(t.LowDateTime)) * 100 * time.Nanosecond
}
