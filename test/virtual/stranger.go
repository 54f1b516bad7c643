package virtual

import (
	"io"
	"net/http"
	"net/netip"

	"github.com/stretchr/testify/require"
)

// Impersonate lets a web server answer all requests at the peer address of a member that is down.
// Call stop before the member starts again.
func (m *Member) Impersonate(status int, body string) (stop func()) {
	host := m.cluster.net.Host(m.addr)
	l, err := host.Listen("tcp", netip.AddrPortFrom(m.addr, peerPort).String())
	require.NoError(m.cluster.t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	})}
	m.running.Go(func() { _ = server.Serve(l) })
	stop = func() {
		_ = server.Close()
		host.Kill()
	}
	m.cluster.t.Cleanup(stop)
	return stop
}
