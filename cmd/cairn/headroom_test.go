package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheHeadroomFollowsTheCostOfCollections(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		live, scanned, rate int64 // MiB
		want                int
	}{
		"a small heap at rest":         {64, 4, 0, 200},
		"a small heap at a full load":  {64, 4, 100, 200},
		"a middle heap at rest":        {200, 4, 0, 28},
		"a large heap at rest":         {10_000, 100, 0, 10},
		"a large heap at a full load":  {10_000, 100, 100, 20},
		"records at an ordinary load":  {256, 8, 16, 13},
		"records at a full load":       {256, 8, 100, 50},
		"pointers at an ordinary load": {256, 100, 16, 50},
		"before the first collection":  {0, 0, 0, maxGCPercent},
	} {
		require.Equal(t, c.want, gcPercent(c.live*mib, c.scanned*mib, float64(c.rate*mib)), name)
	}
}

func TestTheRateOfAllocationsFollowsTheLoad(t *testing.T) {
	var now time.Time
	var allocated int64
	var meter allocationMeter
	run := func(d, step time.Duration, bytesASecond float64) (rate float64) {
		for range d / step {
			now = now.Add(step)
			allocated += int64(bytesASecond * step.Seconds())
			rate = meter.rate(now, allocated)
		}
		return rate
	}
	require.InEpsilon(t, 10e6, run(10*time.Second, tuneInterval, 10e6), 0.01)
	require.Greater(t, run(time.Second, 10*time.Millisecond, 200e6), 100e6, "a burst")
	after := run(10*time.Second, tuneInterval, 10e6)
	require.InEpsilon(t, 10e6, after, 0.01)
	require.Equal(t, after, meter.rate(now, allocated+1), "no time has passed")
}
