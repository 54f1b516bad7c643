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
		s.Asked(start)
		want := min(time.Duration(max(0, i+1-saved))*Spacing, Window)
		require.Equal(t, want, s.Wait(&b, start), "stream %d", i)
		require.Equal(t, want, s.Wait(&b, start), "a stream has one turn at a time")
	}
	var s Schedule
	s.Asked(start.Add(Window))
	require.Zero(t, s.Wait(&b, start.Add(Window)), "streams without a turn leave no debt")
}

func TestAStreamWithManyWatchersPauses(t *testing.T) {
	var b Budget
	var large, small Schedule
	large.Asked(start)
	small.Asked(start)
	large.Sent(start, 1000)
	require.Equal(t, 1000*perWatcher, large.Wait(&b, start))
	require.Zero(t, small.Wait(&b, start))
}
