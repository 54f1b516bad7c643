package jobrecord

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func at(t *testing.T, text string) time.Time {
	parsed, err := time.Parse(time.RFC3339, "2027-01-"+text)
	require.NoError(t, err)
	return parsed
}

func every(period time.Duration) Schedule { return Schedule{every: period, zone: time.UTC} }

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		why    string
		last   string
		now    string
		period time.Duration
		want   Verdict
	}{
		{"a short command has ended", "05T10:00:00Z", "05T10:59:00Z", time.Hour, Done},
		{"the last run was late", "05T10:59:00Z", "05T11:00:00Z", time.Hour, Due},
		{"this clock is behind", "05T10:30:00Z", "05T10:00:00Z", time.Hour, Done},
		{"it is behind the boundary", "05T11:00:00Z", "05T10:40:00Z", time.Hour, Ahead},
		{"a skew of some periods", "05T10:03:00Z", "05T10:00:00Z", time.Minute, Ahead},
		{"a skew of days", "09T10:00:00Z", "05T10:00:00Z", time.Hour, FarAhead},
		{"zones have one day", "05T23:00:00Z", "06T07:30:00+08:00", day, Done},
		{"a week ends on Sunday", "04T00:00:00Z", "10T23:00:00Z", 7 * day, Done},
		{"and begins on Monday", "10T23:00:00Z", "11T00:00:00Z", 7 * day, Due},
	} {
		last := &Record{Started: at(t, c.last)}
		require.Equal(t, c.want, every(c.period).Judge(last, at(t, c.now)), c.why)
	}
	require.Equal(t, Due, every(time.Hour).Judge(nil, time.Now()))
}

// A scheduler calls all machines at each full hour of its own clock.
func TestEachPeriodHasOneStartWithClocksThatDiffer(t *testing.T) {
	for _, skews := range [][]time.Duration{
		{-2 * time.Second}, {-2 * time.Second, 0, time.Second}, {time.Minute, -4 * time.Second},
		{0, -20 * time.Minute, 20 * time.Minute},
	} {
		last := &Record{Started: at(t, "05T09:00:01Z")}
		for hour := range 5 {
			starts := 0
			for _, skew := range skews {
				now := at(t, "05T10:00:00Z").Add(time.Duration(hour)*time.Hour + skew)
				now = now.Add(every(time.Hour).Early(nil, now))
				if every(time.Hour).Judge(last, now) == Due {
					last = &Record{Started: now}
					starts++
				}
			}
			require.Equal(t, 1, starts, "hour %d with %v", hour, skews)
		}
	}
}

func TestOnlyTheEndOfAPeriodIsEarly(t *testing.T) {
	require.Zero(t, every(time.Hour).Early(nil, at(t, "05T10:59:00Z")), "cron may be set to this minute")
	require.Zero(t, every(time.Hour).Early(nil, at(t, "05T11:00:00Z")))
	require.Zero(t, every(2*time.Second).Early(nil, at(t, "05T10:00:01Z")))
}

// The files have the values of version 1. They must not change: each later release reads them.
func TestStoredRecordsKeepTheirMeaning(t *testing.T) {
	started, ended := at(t, "05T10:00:00Z"), at(t, "05T10:00:07Z")
	run := func(ended time.Time, result string) Record {
		return Record{Version: 1, Machine: "web-1", Started: started, Ended: ended, Result: result,
			Holder: "job/694d"}
	}
	for file, want := range map[string]Record{
		"last-run-1-begun.json":   run(time.Time{}, ""),
		"last-run-1-ended.json":   run(ended, "exit status 3"),
		"last-run-1-stopped.json": run(ended, Stopped),
	} {
		stored, err := os.ReadFile(filepath.Join("testdata", file))
		require.NoError(t, err)
		r, err := Parse("job"+Suffix, stored)
		require.NoError(t, err, file)
		require.Equal(t, want, *r, file)
		require.Equal(t, string(stored), want.Encode(), file)
	}
}

func TestOtherValuesAreNoRecords(t *testing.T) {
	for _, other := range []string{"", "yesterday", "{}", "null", `{"version":2}`} {
		_, err := Parse("job"+Suffix, []byte(other))
		require.ErrorIs(t, err, ErrUnreadable, other)
	}
}
