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
	return run(every(period), last, now, result)
}

func run(s Schedule, last *Record, now time.Time, result string) *Record {
	return new(s.End(s.Start(last, "web-1", "job/694d", now), now.Add(5*time.Second), result))
}

// The files must not change: each later release reads them.
func TestTheRecordsWithAZone(t *testing.T) {
	for file, text := range map[string]string{"crontab": "0 3 * * 1-5", "days": "24h"} {
		s := scheduleIn(t, text, "Europe/Berlin")
		r := run(s, nil, at(t, "08T02:00:01Z"), OK) // a Friday
		stored, err := os.ReadFile("testdata/last-run-1.2-" + file + ".json")
		require.NoError(t, err)
		require.Equal(t, string(stored), r.Encode())
		parsed, err := Parse("job"+Suffix, stored)
		require.NoError(t, err)
		require.Equal(t, r, parsed)
	}
}

// The file must not change: each later release reads it.
func TestTheRecordWithAPeriod(t *testing.T) {
	r := runAt(nil, at(t, "04T16:00:00Z"), time.Hour, OK)
	r = runAt(r, at(t, "04T17:00:00Z"), time.Hour, "exit status 3")
	r = runAt(r, at(t, "05T10:00:00Z"), time.Hour, OK)
	r.Ended = at(t, "05T10:00:07Z")
	due := r.OverdueAt()
	r.Minor, r.InPeriod, r.NextBy = 1, Span{}, time.Time{}
	require.Equal(t, due, r.OverdueAt())

	stored, err := os.ReadFile("testdata/last-run-1.1.json")
	require.NoError(t, err)
	require.Equal(t, string(stored), r.Encode())
	parsed, err := Parse("job"+Suffix, stored)
	require.NoError(t, err)
	require.Equal(t, r, parsed)
	next := runAt(r, at(t, "05T11:00:00Z"), time.Hour, OK)
	require.Zero(t, next.Failures)
	require.Equal(t, r.Pauses, next.Pauses)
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

func TestACallInAnotherZoneThanItsScheduler(t *testing.T) {
	last := &Record{Started: at(t, "05T00:30:00Z")}
	require.False(t, movedByClockChange(last, at(t, "05T23:30:00Z"), day))
	require.True(t, anHourShort(last, at(t, "05T23:30:00Z"), day))
	require.False(t, anHourShort(last, at(t, "05T12:30:00Z"), day))
	require.False(t, anHourShort(last, at(t, "05T00:30:00Z"), time.Hour))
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
		require.Equal(t, r.length() == 0, r.OverdueAt().IsZero())
		require.Equal(t, r.length() == 0, r.HangsAt().IsZero())
		scheduleIn(t, "30 2 * * *", "Europe/Berlin").Judge(r, now)
		next := every(day).Start(r, "web-1", "job/1", now)
		require.LessOrEqual(t, len(next.Pauses), maxPauses)
		for _, written := range []*Record{r, &next} {
			again, err := Parse("job"+Suffix, []byte(written.Encode()))
			require.NoError(t, err)
			require.Equal(t, written.Encode(), again.Encode())
		}
	})
}
