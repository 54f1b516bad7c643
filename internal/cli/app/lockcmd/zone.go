package lockcmd

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// cronZone returns the zone in which cron reads its lines: that of CRON_TZ, or else that of the
// system's file. TZ in a crontab is only for the job, so it counts only where that file is missing.
func cronZone(cronTZ, systemFile string) (*time.Location, error) {
	if cronTZ != "" {
		zone, err := time.LoadLocation(cronTZ)
		if err != nil {
			return nil, fmt.Errorf("CRON_TZ: %w. Correct it, or install the package tzdata", err)
		}
		return zone, nil
	}
	rules, err := os.ReadFile(systemFile)
	if err != nil {
		return time.Local, nil
	}
	target, _ := os.Readlink(systemFile) // a copy has no name
	_, name, isNamed := strings.Cut(target, "zoneinfo/")
	if !isNamed {
		name = "Local"
	}
	zone, err := time.LoadLocationFromTZData(name, rules)
	if err != nil { // the C library, and so cron, takes UTC for such a file
		return time.UTC, nil
	}
	return zone, nil
}
