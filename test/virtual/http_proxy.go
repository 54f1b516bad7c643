package virtual

import (
	"net/http"
	"net/http/httputil"

	"github.com/stretchr/testify/require"
)

// BehindHTTPProxy starts Go's reverse proxy, which Traefik is built on, in front of a member
// without TLS. It returns the URL of the proxy.
func (m *Member) BehindHTTPProxy() string {
	c := m.cluster
	addr := address(clientNet, int(c.clients.Add(1)))
	host, url := c.net.Host(addr), c.url(addr, clientPort)
	listener, err := host.Listen("tcp", url.Host)
	require.NoError(c.t, err)
	onlyHTTP2 := new(http.Protocols)
	onlyHTTP2.SetUnencryptedHTTP2(true)
	proxy := httputil.NewSingleHostReverseProxy(c.url(m.addr, clientPort))
	proxy.Transport = &http.Transport{DialContext: host.Dial, Protocols: onlyHTTP2}
	server := &http.Server{Handler: proxy, Protocols: onlyHTTP2}
	go func() { _ = server.Serve(listener) }() // it ends with the test
	c.t.Cleanup(func() {
		_ = server.Close()
		host.Kill()
	})
	return url.String()
}
