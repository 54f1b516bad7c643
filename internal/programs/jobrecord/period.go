package jobrecord

import "time"

const (
	// mostEarly is how long before a period a call may be meant for it. Cron fires at whole
	// minutes, so only a scheduler with another clock calls within this time.
	mostEarly = 5 * time.Second
	// earlyShare limits that time for short periods.
	earlyShare = 10
	// usualSkew is a difference of clocks that stops no job for long, however short its period is.
	usualSkew = 5 * time.Minute
)

// Verdict says what follows from the last run.
type Verdict int

// The verdicts of Judge.
const (
	Due      Verdict = iota // no run has begun in this period
	Done                    // one has
	Ahead                   // one has begun in a later period: the clocks differ a little
	FarAhead                // they differ so much that the job may be blocked for long
)

// Judge compares the periods of two clocks. Periods are counted in UTC, so that all machines have
// the same ones. last may be nil.
//
// A run in a later period never allows a start. Nobody knows which clock is wrong, and two machines
// that overrule each other would both run in each period.
func Judge(last *Record, now time.Time, period time.Duration) Verdict {
	if last == nil {
		return Due
	}
	switch theirs, ours := last.Started.Truncate(period), now.Truncate(period); {
	case theirs.Before(ours):
		return Due
	case theirs.Equal(ours):
		return Done
	case last.Started.Sub(now) <= max(period, usualSkew):
		return Ahead
	}
	return FarAhead
}

// MovedByClockChange reports whether a call may find its period done only because daylight saving
// time has begun in the zone of now. By that clock, a whole period has passed since the last run.
//
// The call must neither start the command nor fail. It looks just like that of a scheduler which
// calls every few minutes, and whose job would run twice.
func MovedByClockChange(last *Record, now time.Time, period time.Duration) bool {
	changed, _ := now.ZoneBounds()
	_, offset := now.Zone()
	_, offsetBefore := changed.Add(-time.Second).Zone()
	step := time.Duration(offset-offsetBefore) * time.Second
	missing := period - now.Sub(last.Started)
	switch since := last.Started.Sub(changed); {
	case changed.IsZero(), step <= 0, step >= period, since > usualSkew:
		return false
	case since >= 0: // cron starts the jobs of the hour that does not exist right after it
		return missing <= step+usualSkew
	}
	return (missing - step).Abs() <= usualSkew
}

// AnHourShort reports whether daylight saving time in some other zone could have done the same. A
// scheduler need not have the zone of its job.
func AnHourShort(last *Record, now time.Time, period time.Duration) bool {
	return period >= 2*clockChange &&
		(period-now.Sub(last.Started)-clockChange).Abs() <= usualSkew
}

// Early returns how long a call has to wait for the period that it is meant for. Without that wait,
// a machine that is a little behind would find the previous period done, and skip its job.
func Early(now time.Time, period time.Duration) time.Duration {
	left := now.Truncate(period).Add(period).Sub(now)
	if left > min(mostEarly, period/earlyShare) {
		return 0
	}
	return left
}
