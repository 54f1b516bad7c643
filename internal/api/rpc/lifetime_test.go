package rpc

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

func TestPingsOfTheClient(t *testing.T) {
	for _, c := range []struct {
		name    string
		between func(*rawClient)
		goAway  string
	}{
		{"in time", func(r *rawClient) { r.open("Deaf"); pause(5 * time.Second) }, ""},
		{"after answers", func(r *rawClient) { r.call("Echo") }, ""},
		{"early", func(r *rawClient) { r.open("Deaf") }, "ENHANCE_YOUR_CALMtoo_many_pings"},
		{"without calls", func(*rawClient) { pause(5 * time.Second) }, ""},
		{"early without calls", func(*rawClient) {}, "ENHANCE_YOUR_CALMtoo_many_pings"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBoth(t, func(f *fixture) {
				r := f.raw()
				for n := range maxEarlyPings + 2 {
					pause(ackWithin)
					require.Equal(f, n, r.seen().acks)
					require.Empty(f, r.seen().goAway)
					c.between(r)
					r.ping()
				}
				require.Equal(f, c.goAway, r.seen().goAway)
			})
		})
	}
}

func TestPingsOfTheServer(t *testing.T) {
	withBoth(t, func(f *fixture) {
		alive, dead := f.client().begin(f.Context(), "Wait"), f.raw()
		pause(time.Hour + 19*time.Second)
		require.Equal(f, 1, dead.seen().pings)
		require.False(f, dead.seen().closed)
		pause(5 * time.Second)
		require.True(f, dead.seen().closed)
		pause(5 * time.Hour)
		close(f.release)
		require.NoError(f, <-alive)
	})
}

func TestSilentStart(t *testing.T) {
	withBoth(t, func(f *fixture) {
		socket, err := f.listener.Dial()
		require.NoError(f, err)
		began := time.Now()
		_, _ = io.Copy(io.Discard, socket)
		require.Equal(f, 10*time.Second, time.Since(began))
	})
}

func TestGracefulStopServesCallsOnTheirWay(t *testing.T) {
	withBoth(t, func(f *fixture) {
		r := f.raw()
		go f.server.GracefulStop()
		pause(time.Second)
		r.call("Wait")
		pause(time.Minute)
		close(f.release)
		pause(2 * leaveWithin)
		require.Equal(f, "200/0", r.newest().outcome)
		require.True(f, r.seen().closed)
	})
}

// The last GOAWAY accepts a call whose headers are not complete yet.
func TestGracefulStopBetweenHeaderFrames(t *testing.T) {
	with(t, lean, func(f *fixture) {
		r := f.raw()
		block := r.block("Wait")
		r.send(http2.FrameHeaders, 0, r.id, block[:1])
		go f.server.GracefulStop()
		pause(drainWithin)
		r.send(http2.FrameContinuation, http2.FlagHeadersEndHeaders, r.id, block[1:])
		r.end(message("a"))
		pause(time.Minute)
		close(f.release)
		pause(2 * leaveWithin)
		require.Equal(f, "200/0", r.newest().outcome)
		require.True(f, r.seen().closed)
	})
}

func TestASilentClientDoesNotDelayAStop(t *testing.T) {
	with(t, lean, func(f *fixture) {
		_, err := f.listener.Dial()
		require.NoError(f, err)
		pause(0)
		began := time.Now()
		f.server.GracefulStop()
		require.Equal(f, greetWithin, time.Since(began))
	})
}
