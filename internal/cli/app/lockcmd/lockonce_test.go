package lockcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

func dailyInUTC(t *testing.T) *jobrecord.Schedule {
	s, err := jobrecord.ParseSchedule("24h", time.UTC)
	require.NoError(t, err)
	return &s
}

func TestTheZoneIsThatOfCron(t *testing.T) {
	const berlin = "/usr/share/zoneinfo/Europe/Berlin"
	rules, err := os.ReadFile(berlin)
	if err != nil {
		t.Skip(err)
	}
	link, copied := filepath.Join(t.TempDir(), "link"), filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.Symlink(berlin, link))
	require.NoError(t, os.WriteFile(copied, rules, 0o600))
	for _, c := range [][3]string{{"", link, "Europe/Berlin CET"}, {"", copied, "Local CET"},
		{"Asia/Tokyo", link, "Asia/Tokyo JST"}} {
		zone, err := cronZone(c[0], c[1])
		require.NoError(t, err)
		require.Equal(t, c[2], zone.String()+time.Unix(0, 0).In(zone).Format(" MST"))
	}
	_, err = cronZone("Europe/Berlim", link)
	require.ErrorContains(t, err, "CRON_TZ: unknown time zone")
}

func TestTheLastCallAlwaysStays(t *testing.T) {
	var kvs []*client.KeyValue
	for lease := range int64(3) {
		kvs = append(kvs, &client.KeyValue{Key: fmt.Appendf(nil, "job/%x", lease+1),
			Lease:          lease + 1,
			CreateRevision: 10 + lease})
	}
	kvs = append(kvs, &client.KeyValue{Key: []byte("job/inner/9"), Lease: 9, CreateRevision: 20})
	for lease, later := range map[client.LeaseID]int{1: 0, 2: 1, 3: 0, 4: 0} {
		require.Equal(t, later, laterCalls(kvs, "job", lease), lease)
	}
	require.False(t, isReplaced(0, true))
	require.False(t, isReplaced(maxWaiting-1, false))
	require.True(t, isReplaced(maxWaiting, false))
	require.True(t, isReplaced(1, true))
}

func TestACallSaysThatDaylightSavingTimeHasCostItsRun(t *testing.T) {
	london, err := time.LoadLocation("Europe/London")
	require.NoError(t, err)
	var stderr strings.Builder
	j := periodicJob{Session: &frame.Session{Program: &frame.Program{Stderr: &stderr}},
		lockRequest: &lockRequest{name: "job", schedule: dailyInUTC(t)}}
	j.last.Record = &jobrecord.Record{Started: time.Date(2027, 3, 28, 0, 30, 0, 0, london)}
	next := time.Date(2027, 3, 29, 0, 30, 0, 0, london)

	require.NoError(t, j.explainSkip(j.last.Started.Add(time.Minute)))
	require.NotContains(t, stderr.String(), "daylight")
	for _, now := range []time.Time{next, next.UTC()} { // or only its scheduler has that zone
		stderr.Reset()
		require.NoError(t, j.explainSkip(now))
		require.Contains(t, stderr.String(), "daylight saving time has moved this call")
	}
}

func TestACallInEachMinuteDoesNotFailWhenDaylightSavingTimeBegins(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	j := periodicJob{Session: &frame.Session{Program: &frame.Program{Stderr: io.Discard}},
		lockRequest: &lockRequest{name: "job", schedule: dailyInUTC(t)}}
	j.last.Record = &jobrecord.Record{Started: time.Date(2027, 3, 28, 0, 0, 1, 0, time.UTC)}
	for now := j.last.Started.In(berlin); !j.isDue(now); now = now.Add(time.Minute) {
		require.NoError(t, j.explainSkip(now), now)
	}
}
