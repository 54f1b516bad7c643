package jobrecord

import (
	"os"
	"path/filepath"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
)

func runAt(last *Record, now time.Time, period time.Duration, result string) *Record {
	r := Next(last, "web-1", "job/694d", now, period)
	r.Ended, r.Result = now.Add(5*time.Second), result
	return &r
}

// The file must not change: each later release reads it.
func TestTheRecordWithAPeriod(t *testing.T) {
	r := runAt(nil, at(t, "04T16:00:00Z"), time.Hour, OK)
	r = runAt(r, at(t, "04T17:00:00Z"), time.Hour, "exit status 3")
	r = runAt(r, at(t, "05T10:00:00Z"), time.Hour, OK)
	r.Ended = at(t, "05T10:00:07Z")

	stored, err := os.ReadFile("testdata/last-run-1.1.json")
	require.NoError(t, err)
	require.Equal(t, string(stored), r.Encode())
	parsed, err := Parse("job"+Suffix, stored)
	require.NoError(t, err)
	require.Equal(t, r, parsed)
	require.Zero(t, runAt(r, at(t, "05T11:00:00Z"), time.Hour, OK).Failures)
}

func TestWhenAJobIsOverdueOrHangs(t *testing.T) {
	hourly := runAt(nil, at(t, "05T10:20:00Z"), time.Hour, OK)
	require.Equal(t, at(t, "05T12:05:00Z"), hourly.OverdueAt())
	require.Equal(t, at(t, "05T11:25:00Z"), hourly.HangsAt())
	require.Equal(t, at(t, "07T01:05:00Z"), runAt(nil, at(t, "05T03:00:00Z"), day, OK).OverdueAt())

	hourly.Ended = at(t, "05T13:20:00Z")
	require.Equal(t, at(t, "05T14:25:00Z"), hourly.OverdueAt(), "no run could start before")
	next := Next(hourly, "web-1", "job/1", at(t, "05T14:00:00Z"), time.Hour)
	require.Equal(t, at(t, "05T20:05:00Z"), next.HangsAt(), "it usually takes three hours")

	withoutPeriod := Record{Started: at(t, "05T10:00:00Z")}
	require.Zero(t, withoutPeriod.OverdueAt())
	require.Zero(t, withoutPeriod.HangsAt())
}

func TestAnOutageExcusesNoLaterOneAtAnotherTime(t *testing.T) {
	r := runAt(nil, at(t, "01T10:00:00Z"), time.Hour, OK)
	r = runAt(r, at(t, "04T15:00:00Z"), time.Hour, OK)
	require.Equal(t, at(t, "04T17:05:00Z"), r.OverdueAt())
	for r.Started.Before(at(t, "13T10:00:00Z")) {
		r = runAt(r, r.Started.Add(time.Hour), time.Hour, OK)
	}
	require.Equal(t, at(t, "13T12:05:00Z"), r.OverdueAt(), "and none at all after a week")
}

func TestALongOutageOfADailyJobExcusesNoneAfterAWeek(t *testing.T) {
	r := runAt(nil, at(t, "01T03:00:00Z"), day, OK)
	r = runAt(r, r.Started.Add(60*day), day, OK)
	for range 9 {
		r = runAt(r, r.Started.Add(day), day, OK)
	}
	require.Less(t, r.OverdueAt().Sub(r.Started), 2*day)
}

func TestANewPeriodForgetsThePauses(t *testing.T) {
	r := runAt(nil, at(t, "01T03:00:00Z"), 7*day, OK)
	require.Empty(t, runAt(r, at(t, "08T03:00:00Z"), day, OK).Pauses)
}

// Go reads such a time, but does not write it. The next run would store an empty record.
func TestATimeThatCannotBeWrittenIsRefused(t *testing.T) {
	_, err := Parse("job"+Suffix, []byte(`{"version":1,"started":"2027-01-05T10:00:00+24:00",`+
		`"result":"ok","holder":"job/1"}`))
	require.ErrorIs(t, err, ErrUnreadable)
}

// schedule is a line of a crontab.
type schedule struct {
	name   string
	period time.Duration
	fires  func(time.Time) bool
	// learning is the time in which the job may be overdue, because it has not paused so before.
	learning time.Duration
}

var schedules = []schedule{
	{"hourly", time.Hour, func(t time.Time) bool { return t.Minute() == 0 }, 0},
	{"daily at 02:30", day, dailyAt(2, 30), 0},
	{"daily at 00:30", day, dailyAt(0, 30), 0},
	{"daily at 19:00", day, dailyAt(19, 0), 0},
	{"daily with half of its period", day / 2, dailyAt(0, 30), 0},
	{"twice a day", day / 2, func(t time.Time) bool {
		return t.Hour()%12 == 7 && t.Minute() == 0
	}, 0},
	{"weekly", 7 * day, func(t time.Time) bool {
		return t.Weekday() == time.Monday && dailyAt(0, 0)(t)
	}, 0},
	{"working hours", time.Hour, func(t time.Time) bool {
		isWeekend := t.Weekday() == time.Saturday || t.Weekday() == time.Sunday
		return !isWeekend && t.Hour() >= 9 && t.Hour() <= 17 && t.Minute() == 0
	}, 8 * day},
	{"monthly", day, func(t time.Time) bool { return t.Day() == 1 && dailyAt(5, 0)(t) }, 95 * day},
}

func dailyAt(hour, minute int) func(time.Time) bool {
	return func(t time.Time) bool { return t.Hour() == hour && t.Minute() == minute }
}

// calls returns those of cron in a year. It makes up for the hour that does not exist, and leaves
// out the one that repeats, unless the job is hourly.
func (s schedule) calls(zone *time.Location) (calls []time.Time) {
	const step = 30 * time.Minute
	wall := func(t time.Time) time.Time {
		_, offset := t.Zone()
		return t.UTC().Add(time.Duration(offset) * time.Second)
	}
	now := time.Date(2027, 1, 4, 0, 0, 0, 0, zone)
	for seen := wall(now); now.Year() == 2027; now = now.Add(step) {
		fires := s.period == time.Hour && s.fires(now)
		for seen.Before(wall(now)) {
			seen = seen.Add(step)
			fires = fires || s.fires(seen)
		}
		if fires {
			calls = append(calls, now.Add(time.Second))
		}
	}
	return calls
}

func TestAYearOfCronLosesNoRunWithoutAWordAndIsNeverOverdue(t *testing.T) {
	moved := 0
	for _, name := range []string{"UTC", "Europe/London", "Europe/Berlin", "Europe/Helsinki",
		"Asia/Jerusalem", "America/New_York", "America/Santiago", "Australia/Adelaide"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		for _, s := range schedules {
			calls := s.calls(zone)
			last := runAt(nil, calls[0], s.period, OK)
			for i, now := range calls[1:] {
				isLearning := now.Sub(calls[0]) <= s.learning || (i == 0 && s.period == day/2)
				require.True(t, isLearning || now.Before(last.OverdueAt()), "%s: %v", s.name, now)
				if Judge(last, now, s.period) != Due {
					require.True(t, MovedByClockChange(last, now, s.period), "%s: %v", s.name, now)
					moved++
					continue
				}
				last = runAt(last, now, s.period, OK)
				require.LessOrEqual(t, len(last.Pauses), 4)
				require.False(t, MovedByClockChange(last, now.Add(time.Minute), s.period),
					"a second machine of %s: %v", s.name, now)
			}
		}
	}
	require.Greater(t, moved, 3)
}

func TestACallInAnotherZoneThanItsScheduler(t *testing.T) {
	last := &Record{Started: at(t, "05T00:30:00Z")}
	require.False(t, MovedByClockChange(last, at(t, "05T23:30:00Z"), day))
	require.True(t, AnHourShort(last, at(t, "05T23:30:00Z"), day))
	require.False(t, AnHourShort(last, at(t, "05T12:30:00Z"), day))
	require.False(t, AnHourShort(last, at(t, "05T00:30:00Z"), time.Hour))
}

func FuzzParse(f *testing.F) {
	files, err := filepath.Glob("testdata/*.json")
	require.NoError(f, err)
	for _, file := range files {
		stored, err := os.ReadFile(file)
		require.NoError(f, err)
		f.Add(stored)
	}
	now := time.Date(2027, 1, 6, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, value []byte) {
		r, err := Parse("job"+Suffix, value)
		if err != nil {
			require.ErrorIs(t, err, ErrUnreadable)
			return
		}
		require.Equal(t, r.Period() == 0, r.OverdueAt().IsZero())
		require.Equal(t, r.Period() == 0, r.HangsAt().IsZero())
		next := Next(r, "web-1", "job/1", now, time.Hour)
		require.LessOrEqual(t, len(next.Pauses), maxPauses)
		for _, written := range []*Record{r, &next} {
			again, err := Parse("job"+Suffix, []byte(written.Encode()))
			require.NoError(t, err)
			require.Equal(t, written.Encode(), again.Encode())
		}
	})
}
