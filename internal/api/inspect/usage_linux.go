package inspect

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// processUsage returns the processor time of this process, and its resident bytes; 0 if unknown.
func processUsage() (cpu time.Duration, memory int64) {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	var virtual, resident int64
	pages, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(pages), &virtual, &resident)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), resident * int64(os.Getpagesize())
}
