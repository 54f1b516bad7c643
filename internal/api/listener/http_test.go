package listener

import (
	"bufio"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestAClientThatOffersHTTP2MaySpeakHTTP1(t *testing.T) {
	src, client := serverTLS(t)
	listeners, err := Listen(parsed(t, "https://127.0.0.1:0"), Options{TLS: src.Server("h2")})
	require.NoError(t, err)
	l, served := listeners[0], make(chan error)
	server := NewHTTPServer(http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	go func() { served <- l.ServeHTTP(server) }()
	defer func() {
		require.NoError(t, l.Close())
		server.Stop(testtime.Context(t))
		<-served
	}()

	client.NextProtos = []string{"h2"}
	c, err := tls.Dial("tcp", l.Addr().String(), client)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	require.Equal(t, "h2", c.ConnectionState().NegotiatedProtocol)
	_, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	require.NoError(t, err)
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusNotFound, response.StatusCode)
}
