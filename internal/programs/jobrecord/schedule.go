package jobrecord

import (
	"cmp"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// clockChange is the step of daylight saving time.
	clockChange = time.Hour
	// pauseRetention keeps a weekend until the next one.
	pauseRetention = 8 * day
	maxPauses      = 12
	// maxPeriod keeps the sums of times from an overflow.
	maxPeriod = 36_600 * day
)

// Next returns the record of a run that starts. last may be nil.
func Next(last *Record, machine, holder string, now time.Time, period time.Duration) Record {
	r := Record{Version: version, Minor: minor, Machine: machine, Started: now.UTC(),
		Holder: holder, PeriodSeconds: period.Seconds()}
	if last == nil {
		return r
	}

	r.LastOK = last.Success()
	if last.Result != OK {
		r.Failures, r.LastFailure = last.Failures+1, last.Result
	}
	if last.Result == "" || last.Result == Running { // the new runner has the lock now
		r.LastFailure = Unknown
	}
	if last.Period() == period { // or else the schedule is a new one
		r.Pauses = withPause(last.Pauses, Span{last.Started, r.Started}, period)
	}
	return r
}

// withPause adds a pause, and removes those that are old, or tell nothing more than the new one.
func withPause(pauses []Span, next Span, period time.Duration) []Span {
	isLong := next.length() > period+period/2
	pauses = pauses[max(len(pauses)-maxPauses, 0):] // a later release may keep more
	pauses = slices.DeleteFunc(slices.Clone(pauses), func(p Span) bool {
		// A monthly job needs its longest pause through the shorter months. But for a job that
		// runs in each period again, that was an outage, and must not excuse the next one.
		age := next.To.Sub(p.To)
		isOld := age > pauseRetention && (!isLong || age > 2*p.length())
		isRepeated := isLong && sameTimeOfDay(p.From, next.From) &&
			next.length() >= p.length()-grace(period)
		return isOld || isRepeated
	})
	if isLong {
		pauses = append(pauses, next)
	}
	if len(pauses) > maxPauses {
		shortest := slices.MinFunc(pauses, func(a, b Span) int {
			return cmp.Compare(a.length(), b.length())
		})
		pauses = slices.DeleteFunc(pauses, func(p Span) bool { return p == shortest })
	}
	return pauses
}

func sameTimeOfDay(a, b time.Time) bool {
	apart := a.Sub(b).Abs() % day
	return min(apart, day-apart) <= clockChange+usualSkew
}

// grace allows for clocks that differ, and for a start that takes its time.
func grace(period time.Duration) time.Duration { return min(period, usualSkew) }

// Period returns that of --once-per, or 0 if the runner has not stored it.
func (r *Record) Period() time.Duration {
	seconds := min(max(r.PeriodSeconds, 0), maxPeriod.Seconds())
	return time.Duration(seconds * float64(time.Second)).Round(time.Microsecond)
}

// Success returns the last run that has succeeded, which may be this one. It is zero if none is
// known.
func (r *Record) Success() Span {
	if r.Result == OK {
		return Span{r.Started, r.Ended}
	}
	return r.LastOK
}

// OverdueAt returns the time by which the next run has to start, or zero without a period.
//
// That is the end of the next period: a run may start at any time in it. But the period is only the
// shortest time between two runs. So a job that has lately paused from this time of the day may
// pause again for as long.
func (r *Record) OverdueAt() time.Time {
	period := r.Period()
	if period == 0 {
		return time.Time{}
	}
	pause := period
	for _, p := range r.Pauses {
		if sameTimeOfDay(p.From, r.Started) {
			pause = max(pause, p.length())
		}
	}

	due := r.Started.Add(pause).Truncate(period).Add(period)
	if pause >= 2*clockChange {
		due = due.Add(clockChange)
	}
	if afterEnd := r.Ended.Add(period); afterEnd.After(due) { // no run could start before
		due = afterEnd
	}
	return due.Add(grace(period))
}

// HangsAt returns the time from which a run that has not ended hangs, or zero without a period. It
// then holds up the next run, and takes far longer than the last good one.
func (r *Record) HangsAt() time.Time {
	period := r.Period()
	if period == 0 {
		return time.Time{}
	}
	usual := min(max(r.LastOK.length(), 0), maxPeriod)
	return r.Started.Add(max(period, 2*usual) + grace(period))
}
