package rpc

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

// shutDown returns how long a Shutdown with a limit of a minute takes.
func (f *fixture) shutDown() time.Duration {
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	began := time.Now()
	f.server.(*Server).Shutdown(ctx, func() bool { return false })
	return time.Since(began)
}

func TestShutdownWaitsInEachPhaseOfACall(t *testing.T) {
	with(t, lean, func(f *fixture) {
		r := f.raw()
		confirm := func() { r.send(http2.FramePing, http2.FlagPingAck, 0, string(receiptPing[:])) }
		go f.shutDown()
		for i, step := range []func(){
			func() {
				r.call("Echo")
				r.open("Wait")
			},
			func() { r.end(message("a")) },
			func() { close(f.release) },
			confirm, // of the first response
			confirm,
		} {
			pause(4 * time.Second)
			require.False(f, r.seen().closed, "before step %d", i)
			step()
		}

		pause(graceForStreams)
		require.Equal(f, "200/0", r.newest().outcome)
		require.True(f, r.seen().closed)
	})
}

func TestShutdownWaitsForAnIncompleteCallUpToItsLimit(t *testing.T) {
	with(t, lean, func(f *fixture) {
		f.raw().open("Echo")
		require.Equal(f, time.Minute, f.shutDown())
	})
}

func TestShutdownGivesAStreamOnlyItsGrace(t *testing.T) {
	with(t, lean, func(f *fixture) {
		f.client().stream(f, "Chat")
		pause(0)
		require.Equal(f, graceForStreams, f.shutDown())
	})
}
