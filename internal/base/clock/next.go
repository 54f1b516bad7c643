package clock

import "time"

// UntilNext returns the time until the wall clock reaches a multiple of period. Periodic tasks wait
// for it, so that an idle process wakes once for them all.
func UntilNext(period time.Duration) time.Duration {
	now := time.Now()
	// A timer can fire a little early by the wall clock. The task must not run twice then.
	return now.Add(period / 100).Truncate(period).Add(period).Sub(now)
}
