package peer

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestLocalAddr: other members see the address that LocalAddr sets.
func TestLocalAddr(t *testing.T) {
	from := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		from <- host
	}))
	defer server.Close()
	addr := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}
	if l, err := net.Listen("tcp", "127.0.0.2:0"); err == nil { // Linux has all of 127.0.0.0/8
		l.Close()
		addr.IP = net.IPv4(127, 0, 0, 2)
	}
	r := newTransports(transportsConfig{from: addr})
	defer r.close()
	q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	require.NoError(t, err)
	resp, err := r.RoundTrip(q)
	require.NoError(t, err)
	resp.Body.Close()
	require.Equal(t, addr.IP.String(), <-from)
}

func TestLargeWriteOutlastsTheTimeoutWhileBytesFlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go func() {
			for range 10 {
				time.Sleep(time.Second / 2)
				_, _ = far.Read(make([]byte, 1))
			}
		}()
		n, err := (&timedConn{Conn: near, write: time.Second}).Write(make([]byte, 11))
		require.Equal(t, 10, n)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	})
}
