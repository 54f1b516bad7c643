package rpc

import (
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"google.golang.org/grpc/test/bufconn"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

// The tests of this file run the server with little memory.

// guardedListener accepts connections as package listener does.
type guardedListener struct {
	net.Listener
	perByte time.Duration // from the client to the server
}

func (l guardedListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return listener.NewConn(slowSocket{socket, l.perByte}, 0)
}

type slowSocket struct {
	net.Conn
	perByte time.Duration
}

func (s slowSocket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if e, ok := err.(net.Error); ok && e.Timeout() {
		err = os.ErrDeadlineExceeded // bufconn has an error of its own
	}
	time.Sleep(time.Duration(n) * s.perByte)
	return n, err
}

// largeMessage is a quarter of the budget of withGuard. 512 streams fill the unreserved memory.
const largeMessage = 250_000

func withGuard(t *testing.T, perByte time.Duration, test func(*fixture)) {
	with(t, lean, func(f *fixture) {
		f.server.Stop()
		f.server = NewServer(Config{Codec: &f.codec, MaxMessageBytes: largeMessage,
			MaxHeaderBytes: testHeaderBytes, HandshakeTimeout: time.Minute,
			Memory: memory.Limit(16 << 20).NewPools(0)})
		f.server.RegisterService(f.service(), nil)
		f.listener = bufconn.Listen(32 << 10)
		go func() { _ = f.server.Serve(guardedListener{f.listener, perByte}) }()
		test(f)
	})
}

// burst makes n calls at once.
func (c client) burst(f *fixture, n, size int) {
	var all sync.WaitGroup
	text, failed := pattern(size), make(chan error, n)
	for range n {
		all.Go(func() {
			if err := c.call(f.Context(), "Echo", text); err != nil {
				failed <- err
			}
		})
	}
	all.Wait()
	close(failed)
	assert.NoError(f, <-failed, "%d calls of %d bytes", n, size)
}

func TestBurstOverASlowLink(t *testing.T) {
	withGuard(t, time.Second/5000, func(f *fixture) { f.client().burst(f, 12, 100_000) })
}

func TestQuietStreamsStay(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		for range 300 {
			r.open("Chat")
		}
		pause(10 * time.Minute)
		require.Empty(f, r.seen().answers)
		r.end(message("a"))
		require.Equal(f, "200/0", r.newest().outcome)
	})
}

func TestTooManyQuietStreamsAreRefusedSingly(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		r := f.raw()
		for range 700 {
			r.open("Chat")
		}
		pause(2 * time.Second)
		require.LessOrEqual(f, f.running.Load(), int64(512))
		require.Len(f, r.seen().answers, 700-int(f.running.Load()))
		for _, a := range r.seen().answers {
			require.Equal(f, "REFUSED_STREAM", a.outcome)
		}
		f.client().burst(f, 100, 1000)
		r.id = 3
		r.end(message("a"))
		require.Equal(f, "200/0", r.newest().outcome)
	})
}

// stall takes the whole budget with messages that do not end.
func (f *fixture) stall() (all []*rawClient) {
	for range 4 {
		r := f.raw()
		r.open("Echo")
		r.send(http2.FrameData, 0, r.id, "\x00"+word(largeMessage))
		all = append(all, r)
	}
	return all
}

func TestStalledMessagesGiveWay(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		stalled := f.stall()
		pause(10 * time.Minute)
		began := time.Now()
		f.client().burst(f, 20, 60_000)
		require.Zero(f, time.Since(began), "small requests do not wait")
		require.Empty(f, stalled[0].seen().answers, "nobody needs the memory")
		f.client().burst(f, 1, largeMessage)
		pause(0)
		for _, r := range stalled {
			require.Equal(f, "REFUSED_STREAM", r.newest().outcome)
			r.call("Echo")
			require.Equal(f, "200/0", r.newest().outcome)
		}
	})
}

func TestHalfAFrameGivesWay(t *testing.T) {
	withGuard(t, 0, func(f *fixture) {
		stalled := f.stall()
		for _, r := range stalled {
			r.write("\x00")
		}
		f.client().burst(f, 1, largeMessage)
		pause(2 * leaveWithin)
		require.Equal(f, "REFUSED_STREAM", stalled[0].newest().outcome)
		require.EqualValues(f, len(stalled), f.pools().Requests.Stats().Aborts)
	})
}

func TestEachEndHasAReason(t *testing.T) {
	for reason, play := range map[string]func(*rawClient){
		"too many frames": func(r *rawClient) {
			r.write(strings.Repeat(frame(0x0b, 0, 0, ""), 11_000))
		},
		"too many settings": single(http2.FrameSettings, 0, strings.Repeat("abcdef", 33)),
		"FRAME_SIZE":        single(http2.FramePing, 0, "a"),
		"a ping":            func(*rawClient) { pause(2*time.Hour + time.Minute) },
	} {
		withGuard(t, 0, func(f *fixture) {
			r := f.raw()
			play(r)
			pause(5 * leaveWithin)
			require.True(f, r.seen().closed, reason)
			require.Regexp(f, reason, r.seen().goAway)
		})
	}
}
