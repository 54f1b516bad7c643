package jobrecord

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	// mostEarly is how long before a period a call may be meant for it. Cron fires at whole
	// minutes, so only a scheduler with another clock calls within this time.
	mostEarly = 5 * time.Second
	// earlyShare limits that time for short periods.
	earlyShare = 10
	// usualSkew is a difference of clocks that stops no job for long, however short its period is.
	usualSkew = 5 * time.Minute
)

// Schedule divides the time into periods. It is the value of --once-per.
type Schedule struct {
	every time.Duration // 0 with a crontab line
	line  *crontab
	zone  *time.Location // of a crontab line, and of whole days
}

// ParseSchedule reads a duration, or the five fields of a crontab line. zone is that of cron on
// this machine. Its name is stored for the other machines, unless it is "Local".
func ParseSchedule(text string, zone *time.Location) (Schedule, error) {
	text = strings.TrimSpace(text)
	if strings.ContainsAny(text, " \t@") {
		line, named, err := parseCrontab(text)
		if err != nil {
			return Schedule{}, fmt.Errorf("it is no crontab line such as '0 3 * * *': %w", err)
		}
		return Schedule{line: line, zone: cmp.Or(named, zone)}, nil
	}
	every, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return Schedule{}, errors.New("give the five fields of a crontab line in quotes, such as " +
			"'0 3 * * *', or a duration such as 1h, 24h for a day, or 168h for a week")
	case every < time.Second:
		return Schedule{}, errors.New("it is below 1s: give a period such as 1h or 24h")
	}
	return Schedule{every: every, zone: zone}, nil
}

func (s Schedule) hasWholeDays() bool { return s.line == nil && s.every%day == 0 }

func (s Schedule) text() string {
	if s.line == nil {
		return ""
	}
	return s.line.text
}

// isOf reports whether a run has had this schedule.
func (s Schedule) isOf(r *Record) bool { return r.Schedule == s.text() && r.Period() == s.every }

// after returns the schedule for the run after another one, which may be nil. Whole days stay in
// the zone of the record, so that all machines count the same ones. A crontab line has the zone of
// the cron that calls.
func (s Schedule) after(last *Record) Schedule {
	hasOtherZone := last != nil && last.Zone != "" && last.Zone != s.zone.String()
	if hasOtherZone && s.hasWholeDays() && s.isOf(last) {
		if zone, err := time.LoadLocation(last.Zone); err == nil {
			s.zone = zone
		}
	}
	return s
}

// PeriodAt returns the period that has a time. It includes From, and not To.
func (s Schedule) PeriodAt(t time.Time) Span {
	switch {
	case s.line != nil:
		return s.line.periodAt(t, s.zone)
	case s.hasWholeDays():
		from := wallOf(t, s.zone).Truncate(s.every)
		return Span{instantOf(from, s.zone), instantOf(from.Add(s.every), s.zone)}
	}
	from := t.UTC().Truncate(s.every)
	return Span{from, from.Add(s.every)}
}

// periodOf returns the period that a run has used up.
func (s Schedule) periodOf(r *Record) Span {
	switch {
	case s.isOf(r) && r.InPeriod.has(r.Started):
		return r.InPeriod
	case s.line == nil && r.InPeriod == (Span{}): // cairn 0.11.0 has counted all periods in UTC
		s.zone = time.UTC
	}
	return s.after(r).PeriodAt(r.Started)
}

// Verdict says what follows from the last run.
type Verdict int

// The verdicts of Judge.
const (
	Due      Verdict = iota // no run has begun in this period
	Done                    // one has
	Ahead                   // one has begun in a later period: the clocks differ a little
	FarAhead                // they differ so much that the job may be blocked for long
)

// Judge compares this machine's clock with the period of the last run, which may be nil.
//
// A run in a later period never allows a start. Nobody knows which clock is wrong, and two machines
// that overrule each other would both run in each period.
func (s Schedule) Judge(last *Record, now time.Time) Verdict {
	if last == nil {
		return Due
	}
	switch used := s.periodOf(last); {
	case !now.Before(used.To):
		return Due
	case used.has(now):
		return Done
	case last.Started.Sub(now) <= max(used.Length(), usualSkew):
		return Ahead
	}
	return FarAhead
}

// MayHaveLostRun reports whether a call may find its period done only because daylight saving time
// has begun. That never happens to a crontab line.
//
// The call must neither start the command nor fail. It looks just like that of a scheduler which
// calls every few minutes, and whose job would run twice.
func (s Schedule) MayHaveLostRun(last *Record, now time.Time) bool {
	return s.line == nil && (movedByClockChange(last, now, s.every) ||
		anHourShort(last, now, s.every))
}

// movedByClockChange reports whether a whole period has passed since the last run, by the clock of
// the zone of now.
func movedByClockChange(last *Record, now time.Time, period time.Duration) bool {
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

// anHourShort reports whether daylight saving time in some other zone could have done the same. A
// scheduler need not have the zone of its job.
func anHourShort(last *Record, now time.Time, period time.Duration) bool {
	return period >= 2*clockChange &&
		(period-now.Sub(last.Started)-clockChange).Abs() <= usualSkew
}

// Early returns how long a call has to wait for the period that it is meant for. Without that wait,
// a machine that is a little behind would find the previous period done, and skip its job.
func (s Schedule) Early(last *Record, now time.Time) time.Duration {
	period := s.after(last).PeriodAt(now)
	if last != nil && s.periodOf(last).has(now) {
		period = s.periodOf(last)
	}
	left := period.To.Sub(now)
	if left > min(mostEarly, period.Length()/earlyShare) {
		return 0
	}
	return left
}
