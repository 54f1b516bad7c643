package peer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPauseIsNoDistance(t *testing.T) {
	var s status
	probe := func(rtt time.Duration) Status {
		return s.probed(rtt, func(usual time.Duration) time.Duration { return rtt - usual })
	}
	const near, far = time.Millisecond, 200 * time.Millisecond
	for _, rtt := range []time.Duration{near, 4 * time.Second, near, near, near, near, far, far} {
		got := probe(rtt)
		require.Equal(t, near, got.UsualRoundTrip)
		require.Less(t, got.ClockDifference, maxClockDifference)
	}
	require.Equal(t, far, probe(far).UsualRoundTrip)
}
