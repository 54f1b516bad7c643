package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheWindowOfAConnectionFollowsItsLink(t *testing.T) {
	var w receiveWindow
	now, allowed := time.Unix(1, 0), firstWindow
	send := func(bytes int, perFrame time.Duration) {
		for ; bytes > 0; bytes -= maxFrameBytes {
			n := min(bytes, maxFrameBytes)
			require.LessOrEqual(t, n, allowed, "the client would wait for ever")
			now = now.Add(perFrame)
			allowed += w.arrived(n, now) - n
			require.LessOrEqual(t, allowed, connWindow)
		}
	}
	for range 2 {
		send(2*connWindow, time.Second)
		require.LessOrEqual(t, allowed, firstWindow, "a slow link")
		for range 4 {
			now = now.Add(200 * time.Millisecond)
			send(allowed, 0)
		}
		require.GreaterOrEqual(t, allowed, connWindow*3/4, "a quick link, after four round trips")
	}
	for range 100_000 {
		send(100, time.Hour)
	}
}
