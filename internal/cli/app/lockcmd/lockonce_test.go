package lockcmd

import (
	"io"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
)

func TestACallSaysThatDaylightSavingTimeHasCostItsRun(t *testing.T) {
	london, err := time.LoadLocation("Europe/London")
	require.NoError(t, err)
	var stderr strings.Builder
	j := periodicJob{Session: &frame.Session{Program: &frame.Program{Stderr: &stderr}},
		lockRequest: &lockRequest{name: "job", period: 24 * time.Hour}}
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
		lockRequest: &lockRequest{name: "job", period: 24 * time.Hour}}
	j.last.Record = &jobrecord.Record{Started: time.Date(2027, 3, 28, 0, 0, 1, 0, time.UTC)}
	for now := j.last.Started.In(berlin); !j.isDue(now); now = now.Add(time.Minute) {
		require.NoError(t, j.explainSkip(now), now)
	}
}
