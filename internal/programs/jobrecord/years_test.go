package jobrecord

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func scheduleIn(t testing.TB, text, zoneName string) Schedule {
	zone, err := time.LoadLocation(zoneName)
	require.NoError(t, err)
	s, err := ParseSchedule(text, zone)
	require.NoError(t, err)
	return s
}

// job is a line of a crontab. fires says the same without the library.
type job struct {
	line  string
	fires func(time.Time) bool
	delay time.Duration // the longest random one
	// every is the duration that the manual asks for. With it, the job may be overdue while it is
	// learning, because it has not paused so before.
	every    string
	learning time.Duration
}

func clockAt(hour, minute int, days ...time.Weekday) func(time.Time) bool {
	return func(t time.Time) bool {
		return t.Hour() == hour && t.Minute() == minute &&
			(days == nil || slices.Contains(days, t.Weekday()))
	}
}

func dateAt(hour int, days ...int) func(time.Time) bool {
	return func(t time.Time) bool { return clockAt(hour, 0)(t) && slices.Contains(days, t.Day()) }
}

var jobs = []job{
	{line: "@hourly", fires: func(t time.Time) bool { return t.Minute() == 0 }, every: "1h"},
	{line: "0 */2 * * *", fires: func(t time.Time) bool { return clockAt(t.Hour()/2*2, 0)(t) }},
	{line: "30 2 * * *", fires: clockAt(2, 30), every: "24h"},
	{line: "30 1 * * *", fires: clockAt(1, 30), every: "24h"},
	{line: "30 0 * * *", fires: clockAt(0, 30), every: "24h"},
	{line: "30 23 * * *", fires: clockAt(23, 30), every: "24h"},
	{line: "@daily", fires: clockAt(0, 0), delay: 3 * time.Hour, every: "24h"},
	{line: "0 22 * * *", fires: clockAt(22, 0), delay: 6 * time.Hour},
	{line: "0 0 * * MON", fires: clockAt(0, 0, 1), every: "168h"},
	{line: "0 3 * * 1,3,5", fires: clockAt(3, 0, 1, 3, 5), every: "48h", learning: 8 * day},
	{line: "0 3 * * 1,4", fires: clockAt(3, 0, 1, 4), every: "72h", learning: 8 * day},
	{line: "0 3 1,15 * *", fires: dateAt(3, 1, 15), every: "336h", learning: 32 * day},
	{line: "0 5 1 * *", fires: dateAt(5, 1), every: "672h", learning: 62 * day},
	{line: "@monthly", fires: dateAt(0, 1), every: "24h", learning: 95 * day},
	{line: "0 3 1-7 * */7", every: "672h", learning: 95 * day, fires: func(t time.Time) bool {
		return t.Day() <= 7 && clockAt(3, 0, time.Sunday)(t)
	}},
	{line: "0 3 13 * 7", fires: func(t time.Time) bool {
		return dateAt(3, 13)(t) || clockAt(3, 0, time.Sunday)(t)
	}},
	{line: "0 9-17 * * 1-5", every: "1h", learning: 8 * day, fires: func(t time.Time) bool {
		return t.Hour() >= 9 && t.Hour() <= 17 && clockAt(t.Hour(), 0, 1, 2, 3, 4, 5)(t)
	}},
}

// tick is a time at which cron looks at its lines, with what the clocks show then.
type tick struct {
	now  time.Time
	wall time.Time
}

const tickStep = 30 * time.Minute

func fourYearsIn(zone *time.Location) (ticks []tick) {
	begin := time.Date(2027, 1, 4, 0, 0, 0, 0, zone).UTC()
	for now := begin; now.Year() < 2031; now = now.Add(tickStep) {
		ticks = append(ticks, tick{now, wallOf(now, zone)})
	}
	return ticks
}

// times returns when cron starts the job, for an hourly one only until the first November. Cron
// makes up for the hour that does not exist, and leaves out the one that repeats, unless the job
// has a wildcard for its hour.
func (j job) times(ticks []tick) (times []time.Time) {
	isWildcard := j.line == "@hourly" || strings.HasPrefix(j.line, "0 */")
	seen := ticks[0].wall
	for _, t := range ticks {
		fires := isWildcard && j.fires(t.wall)
		for !isWildcard && seen.Before(t.wall) {
			seen = seen.Add(tickStep)
			fires = fires || j.fires(seen)
		}
		if fires && len(times) < 7500 {
			times = append(times, t.now)
		}
	}
	return times
}

// simulate calls on two machines. Each scheduled time must give one run, and no alert.
func (j job) simulate(t *testing.T, s Schedule, times []time.Time, learning time.Duration) {
	random := rand.New(rand.NewPCG(1, 2))
	var last *Record
	for i, scheduled := range times {
		now := scheduled.Add(time.Second + time.Duration(random.Int64N(int64(j.delay)+1)))
		switch {
		case s.Judge(last, now) != Due:
			t.Fatalf("%s as %q has lost the run of %v", j.line, s.every, now)
		case i > 0 && now.Sub(times[0]) > learning && now.After(last.OverdueAt()):
			t.Fatalf("%s as %q is overdue at %v", j.line, s.every, now)
		}
		last = run(s, last, now, OK)
		if second := scheduled.Add(j.delay + 20*time.Second); s.Judge(last, second) != Done {
			t.Fatalf("%s as %q runs twice at %v", j.line, s.every, second)
		}
		// The alert comes when one whole period has had no start.
		if s.line != nil && i+2 < len(times) && !last.NextBy.Equal(times[i+2]) {
			t.Fatalf("%s is due by %v after %v", j.line, last.NextBy, now)
		}
	}
}

func TestFourYearsOfCronLoseNoRunAndAreNeverOverdue(t *testing.T) {
	for _, zone := range []string{"UTC", "Europe/London", "Europe/Berlin", "America/New_York",
		"America/Santiago", "America/Havana", "Australia/Adelaide"} {
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			ticks := fourYearsIn(scheduleIn(t, "24h", zone).zone)
			for _, j := range jobs {
				s := scheduleIn(t, j.line, zone)
				times := j.times(ticks)
				j.simulate(t, s, times, 0)
				if j.every != "" {
					j.simulate(t, scheduleIn(t, j.every, zone), times, j.learning)
				}
			}
		})
	}
}

func TestMachinesInTwoZonesStartAJobOnceADay(t *testing.T) {
	for _, text := range []string{"0 3 * * *", "24h"} {
		var last *Record
		starts := 0
		for n := range 365 {
			for _, zone := range []string{"Europe/Berlin", "America/New_York"} {
				s := scheduleIn(t, text, zone)
				now := time.Date(2027, 1, 1+n, 3, 0, 1, 0, s.zone)
				isDown := zone == "Europe/Berlin" && n%50 == 49
				if !isDown && s.Judge(last, now) == Due {
					last = run(s, last, now, OK)
					starts++
				}
			}
		}
		require.Equal(t, 365, starts, text)
		require.Equal(t, text == "24h", last.Zone == "Europe/Berlin", "days keep their first zone")
	}
}

func TestARecordWithoutAZoneKeepsItsDayOfUTC(t *testing.T) {
	old := Next(nil, "web-1", "job/1", at(t, "05T00:00:01Z"), day)
	s := scheduleIn(t, "24h", "America/New_York")
	require.Equal(t, Done, s.Judge(&old, at(t, "05T23:00:00Z")))
	require.Equal(t, Due, s.Judge(&old, at(t, "06T00:00:00Z")))
}

func TestALongRunOfACrontabLineMakesNoRunOverdue(t *testing.T) {
	s := scheduleIn(t, "0 * * * *", "UTC")
	r := s.Start(nil, "web-1", "job/1", at(t, "05T10:00:01Z"))
	require.Equal(t, at(t, "05T11:05:01Z"), r.HangsAt())
	r = s.End(r, at(t, "05T13:20:00Z"), OK)
	require.Equal(t, at(t, "05T15:05:00Z"), r.OverdueAt())
	require.False(t, r.IsRetired(r.OverdueAt().Add(missedTime)))
	require.True(t, r.IsRetired(r.OverdueAt().Add(missedTime+time.Second)))
	require.Equal(t, 2*time.Second, s.Early(&r, at(t, "05T13:59:58Z")))
}

// The alert for a run that hangs must not end by itself.
func TestAJobThatStillRunsIsNeverRetired(t *testing.T) {
	r := scheduleIn(t, "0 * * * *", "UTC").Start(nil, "web-1", "job/1", at(t, "05T10:00:01Z"))
	late := r.OverdueAt().Add(2 * missedTime)
	r.Result = Running
	require.False(t, r.IsRetired(late))
	r.Result = Unknown
	require.True(t, r.IsRetired(late))
}

func TestWhatIsNoSchedule(t *testing.T) {
	for text, want := range map[string]string{"1d": "24h for a day", "0": "below 1s", "": "quotes",
		"0 3 * *": "no crontab line", "0 3 * * * root": "no crontab line",
		"@reboot":    "no crontab line",
		"0 0 30 2 *": "no day has that date", "@every 1h": "no times",
		"0 24 * * *":             "no crontab line",
		"CRON_TZ=Mars 0 3 * * *": "Mars"} {
		_, err := ParseSchedule(text, time.UTC)
		require.ErrorContains(t, err, want, text)
	}
	s := scheduleIn(t, "CRON_TZ=Asia/Tokyo  0\t3 * * *", "UTC")
	r := run(s, nil, at(t, "05T18:00:00Z"), OK)
	require.Equal(t, []any{"0 3 * * *", "Asia/Tokyo", r.Started},
		[]any{r.Schedule, r.Zone, r.InPeriod.From})
}

func FuzzSchedule(f *testing.F) {
	for _, j := range jobs {
		f.Add(j.line, uint32(1_806_195_600))
		f.Add(j.every, uint32(1_824_944_400))
	}
	berlin := scheduleIn(f, "24h", "Europe/Berlin").zone
	f.Fuzz(func(t *testing.T, text string, seconds uint32) {
		if s, err := ParseSchedule(text, berlin); err == nil {
			now := time.Unix(int64(seconds), 0)
			require.True(t, s.PeriodAt(now).has(now))
		}
	})
}
