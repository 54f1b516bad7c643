package prompt

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var start = time.Unix(1000, 0)

func TestStreamsShareTheBudget(t *testing.T) {
	const saved = int(Window / Spacing)
	var b Budget
	for i := range 1000 {
		var s Schedule
		poll(&s, start)
		want := min(time.Duration(max(0, i+1-saved))*Spacing, Window)
		require.Equal(t, want, s.Wait(&b, start), "stream %d", i)
		require.Equal(t, want, s.Wait(&b, start), "a stream has one turn at a time")
	}
	var s Schedule
	poll(&s, start.Add(Window))
	require.Zero(t, s.Wait(&b, start.Add(Window)), "streams without a turn leave no debt")
}

func TestAStreamWithManyWatchersPauses(t *testing.T) {
	var b Budget
	var large, small Schedule
	poll(&large, start)
	poll(&small, start)
	large.Sent(start, 1000)
	require.Equal(t, 1000*perWatcher, large.Wait(&b, start))
	require.Zero(t, small.Wait(&b, start))
}

func poll(s *Schedule, now time.Time) {
	for range PollRequests {
		s.Asked(now)
	}
}

func TestWhichRequestsOpenAWindow(t *testing.T) {
	for name, c := range map[string]struct {
		millis []time.Duration
		open   bool
	}{
		"one request":         {[]time.Duration{0}, false},
		"a repeated request":  {[]time.Duration{0, 100}, false},
		"a series of lists":   {[]time.Duration{0, 100, 200}, true},
		"once a second":       {[]time.Duration{0, 1000, 2000, 3000}, false},
		"long after a series": {[]time.Duration{0, 100, 200, 5000}, false},
		"a new series":        {[]time.Duration{0, 5000, 5100, 5200}, true},
	} {
		var s Schedule
		var now time.Time
		for _, at := range c.millis {
			now = start.Add(at * time.Millisecond)
			s.Asked(now)
		}
		require.Equal(t, c.open, s.Open(now), name)
	}
}
