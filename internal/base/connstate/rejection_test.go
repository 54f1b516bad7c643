package connstate

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnAlertOfAllThatAnswerIsARejection(t *testing.T) {
	serve := func(cfg *tls.Config) *httptest.Server {
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.TLS = cfg
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		s.StartTLS()
		t.Cleanup(s.Close)
		return s
	}
	start := func(auth tls.ClientAuthType, version uint16) *httptest.Server {
		return serve(&tls.Config{ClientAuth: auth, MaxVersion: version})
	}
	strict := start(tls.RequireAndVerifyClientCert, tls.VersionTLS13)
	older := start(tls.RequireAndVerifyClientCert, tls.VersionTLS12)
	open := start(tls.NoClientCert, tls.VersionTLS13)
	down := start(tls.NoClientCert, tls.VersionTLS13)
	down.Close()
	// It sends an alert, too, as a proxy may do that has no member behind it.
	broken := serve(&tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, io.EOF }})
	cfg := strict.Client().Transport.(*http.Transport).TLSClientConfig

	for _, endpoints := range [][]string{{strict.URL}, {older.URL + "/"}, {down.URL, strict.URL},
		{strict.Listener.Addr().String()}} {
		require.ErrorIs(t, Rejection(t.Context(), endpoints, cfg), ErrRejected, endpoints)
	}
	for _, endpoints := range [][]string{{down.URL}, {broken.URL}, {strict.URL, open.URL},
		{"http://" + strict.Listener.Addr().String()}} {
		require.NoError(t, Rejection(t.Context(), endpoints, cfg), endpoints)
	}
	require.NoError(t, Rejection(t.Context(), []string{strict.URL}, nil),
		"the client distrusts the member")
}
