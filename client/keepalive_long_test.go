//go:build long

package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

// The test compares the fastest of many calls, so a busy machine does not disturb it.
func TestKeepAliveDoesNotSlowDownWithManyLeases(t *testing.T) {
	_, l := startLeases(t)
	fastest := func(firstID int) time.Duration {
		best := time.Hour
		for i := range 200 {
			began := time.Now()
			keepAlive(t.Context(), t, l, firstID+i)
			best = min(best, time.Since(began)) // real time: only a ratio is checked
		}
		return max(best, time.Microsecond)
	}
	few := fastest(1000)
	for i := range 50_000 {
		_, err := l.KeepAlive(t.Context(), client.LeaseID(10_000+i))
		require.NoError(t, err)
	}
	require.Less(t, fastest(2000), 50*few)
}
