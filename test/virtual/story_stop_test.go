//go:build long

package virtual_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// stopsAtOnce stops a member with longTimeouts, which must wait for none of them.
func (s *story) stopsAtOnce(m *virtual.Member) {
	s.t.Helper()
	began := time.Now()
	require.NoError(s.t, ignoreCancel(m.Stop()))
	require.Less(s.t, time.Since(began), 10*time.Second)
}

// dial opens a plain connection to the port of a URL.
func (s *story) dial(url string) net.Conn {
	s.t.Helper()
	_, addr, _ := strings.Cut(url, "://")
	conn, err := s.web.Transport.(*http.Transport).DialContext(s.ctx, "tcp", addr)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestAStopWaitsForNoClient(t *testing.T) {
	f := longTimeouts
	f.Voters = 1
	tell(t, f, func(t *testing.T, s *story) {
		m := s.Members[0]
		l := s.load(workload.Config{})

		require.NoError(t, concurrency.NewMutex(s.session(s.k, 600), "build").Lock(s.ctx))
		waiter := s.Conn(m.URL())
		s.meanwhile(func(ctx context.Context) {
			// The name is the first field of the request.
			_ = waiter.Invoke(ctx, "/v3lockpb.Lock/Lock", wrapperspb.String("build"),
				&emptypb.Empty{})
		})
		s.await("the waiter of the lock", func() bool { return s.count("build/") == 2 })

		const watch = `{"create_request":{"key":"YQ=="}}`
		events, err := s.web.Post(m.URL()+"/v3/watch", "application/json", strings.NewReader(watch))
		require.NoError(t, err)
		defer func() { _ = events.Body.Close() }()

		dialer := websocket.Dialer{NetDialContext: s.web.Transport.(*http.Transport).DialContext}
		socket, _, err := dialer.Dial(strings.Replace(m.URL(), "http", "ws", 1)+"/v3/watch", nil)
		require.NoError(t, err)
		defer func() { _ = socket.Close() }()
		require.NoError(t, socket.WriteMessage(websocket.TextMessage, []byte(watch)))

		for _, head := range []string{"", "GET /hea", "GET /health HTTP/1.1\r\nHost: localhost\r\n",
			"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"} {
			s.ok(io.WriteString(s.dial(m.URL()), head))
		}
		l.GoesOn(5)

		s.stopsAtOnce(m)
		s.start(m)
		s.finish(l)
	})
}

func TestAStopWaitsForNoMajority(t *testing.T) {
	tell(t, longTimeouts, func(t *testing.T, s *story) {
		for _, m := range s.Members {
			m.Crash()
		}
		alone := s.Members[0]
		alone.Start()
		time.Sleep(time.Second)
		require.False(t, alone.Serves())
		s.stopsAtOnce(alone)
	})
}
