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
	// pausePeriods keeps the fifth week of a month until the next one.
	pausePeriods = 4
	maxPauses    = 12
	// maxPeriod keeps the sums of times from an overflow.
	maxPeriod = 36_600 * day

	// A record ends when its job has been overdue for so many periods, and at least for so long.
	missedPeriods = 10
	missedTime    = 30 * day
)

// Start returns the record of a run that starts. last may be nil.
func (s Schedule) Start(last *Record, machine, holder string, now time.Time) Record {
	s = s.after(last)
	r := Next(last, machine, holder, now, s.every)
	r.Schedule, r.InPeriod = s.text(), s.PeriodAt(now)
	if name := s.zone.String(); name != "Local" && (s.line != nil || s.hasWholeDays()) {
		r.Zone = name
	}
	r.NextBy = s.nextBy(&r)
	return r
}

// End returns the record of a run that has ended.
func (s Schedule) End(r Record, at time.Time, result string) Record {
	r.Ended, r.Result = at, result
	if s.line != nil && !at.Before(r.InPeriod.To) { // no run could start before
		r.NextBy = s.line.next(s.line.next(at, s.zone), s.zone)
	}
	return r
}

// nextBy returns the end of the next period: a run may start at any time in it. But a duration is
// only the shortest time between two runs. So a job that has lately paused from this time of the
// day may pause again for as long.
func (s Schedule) nextBy(r *Record) time.Time {
	next := s.PeriodAt(r.Started).To
	if s.line != nil {
		return s.PeriodAt(next).To
	}
	pause := s.every
	for _, p := range r.Pauses {
		if sameTimeOfDay(p.From, r.Started) {
			pause = max(pause, p.Length())
		}
	}
	by := s.PeriodAt(later(next, r.Started.Add(pause))).To
	if pause >= 2*clockChange {
		by = by.Add(clockChange)
	}
	return by
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Next is Start without what follows from the schedule. period is 0 for a crontab line.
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
	if period > 0 && last.Period() == period { // or else the schedule is a new one
		r.Pauses = withPause(last.Pauses, Span{last.Started, r.Started}, period)
	}
	return r
}

// withPause adds a pause, and removes those that are old, or tell nothing more than the new one.
func withPause(pauses []Span, next Span, period time.Duration) []Span {
	isLong := next.Length() > period+grace(period) // it may contain a whole period
	retention := max(pauseRetention, pausePeriods*min(period, maxPeriod/pausePeriods)+day)
	pauses = pauses[max(len(pauses)-maxPauses, 0):] // a later release may keep more
	pauses = slices.DeleteFunc(slices.Clone(pauses), func(p Span) bool {
		// A monthly job needs its longest pause through the shorter months. But for a job that
		// runs in each period again, that was an outage, and must not excuse the next one.
		age := next.To.Sub(p.To)
		isOld := age > retention && (!isLong || age > 2*p.Length())
		isRepeated := isLong && sameTimeOfDay(p.From, next.From) &&
			next.Length() >= p.Length()-grace(period)
		return isOld || isRepeated
	})
	if isLong {
		pauses = append(pauses, next)
	}
	if len(pauses) > maxPauses {
		shortest := slices.MinFunc(pauses, func(a, b Span) int {
			return cmp.Compare(a.Length(), b.Length())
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

// Period returns the duration of --once-per. It is 0 for a crontab line, and if the runner has not
// stored it.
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

// ScheduleText returns the value of --once-per.
func (r *Record) ScheduleText() string { return cmp.Or(r.Schedule, r.Period().String()) }

// length returns that of the run's period, or 0 if the runner has not stored it.
func (r *Record) length() time.Duration {
	if r.Schedule == "" {
		return r.Period()
	}
	return min(max(r.InPeriod.Length(), 0), maxPeriod)
}

// OverdueAt returns the time by which the next run has to start, or zero without a period.
func (r *Record) OverdueAt() time.Time {
	if r.length() == 0 {
		return time.Time{}
	}
	due := r.NextBy
	if due.IsZero() { // cairn 0.11.0 has counted all periods in UTC
		due = Schedule{every: r.length(), zone: time.UTC}.nextBy(r)
	}
	return later(due, r.Ended.Add(r.Period())).Add(grace(r.length())) // no run could start before
}

// HangsAt returns the time from which a run that has not ended hangs, or zero without a period. It
// then holds up the next run, and takes far longer than the last good one.
func (r *Record) HangsAt() time.Time {
	period := r.length()
	if period == 0 {
		return time.Time{}
	}
	usual := min(max(r.LastOK.Length(), 0), maxPeriod)
	return r.Started.Add(max(period, 2*usual) + grace(period))
}

// IsRetired reports whether the job has missed so many periods that its record has ended. No report
// shows it, and any runner may delete it. Set the Result first.
func (r *Record) IsRetired(now time.Time) bool {
	due := r.OverdueAt()
	missed := max(missedTime, missedPeriods*min(r.length(), maxPeriod/missedPeriods))
	return r.Result != Running && !due.IsZero() && now.Sub(due) > missed
}
