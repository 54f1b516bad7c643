//go:build unix

package testtime

import (
	"syscall"
	"time"
)

// CPU returns the processor time that this process has used. Other work on the machine does not
// change it.
func CPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
