//go:build !linux

package inspect

import "time"

func processUsage() (cpu time.Duration, memory int64) { return 0, 0 }
