package disklab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestThrottle(t *testing.T) {
	const second = time.Second - burst + 3*time.Millisecond
	for name, c := range map[string]struct {
		model           Model
		requests, bytes int
		want            time.Duration // for the last request
	}{
		"no limits":      {Model{}, 1000, 1 << 20, 0},
		"within a burst": {Small, 25, 4096, Small.Latency},
		"operations":     {Small, 500, 4096, second},
		"bandwidth":      {Small, 100, 600_000, second},
		"large requests": {Model{IOPS: 4}, 1, 1 << 20, time.Second - burst},
	} {
		disk, now := throttle{Model: c.model}, time.Unix(1, 0)
		for range c.requests - 1 {
			disk.delay(now, c.bytes)
		}
		require.Equal(t, c.want, disk.delay(now, c.bytes), name)
		require.Equal(t, c.model.Latency, disk.delay(now.Add(time.Minute), 0), name)
	}
}
