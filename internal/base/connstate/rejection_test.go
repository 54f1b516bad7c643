package connstate

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
)

func TestAnExpiredCertificateIsNoRevocation(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	member := ca.Issue(t, "member", []string{"127.0.0.1"}).TLS(t)
	start := func(version uint16, trusted *certs.CA) string {
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.TLS = &tls.Config{Certificates: []tls.Certificate{member}, MaxVersion: version,
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusted.Pool()}
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		s.StartTLS()
		t.Cleanup(s.Close)
		return s.URL
	}
	old := ca.Issue(t, "app", nil, func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)
	})
	cfg := &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{old.TLS(t)}}
	newer, older := start(tls.VersionTLS13, ca), start(tls.VersionTLS12, ca)
	for _, endpoint := range []string{newer, older} {
		err := Rejection(t.Context(), []string{endpoint}, cfg)
		require.ErrorContains(t, err, "has expired")
		require.NotErrorIs(t, err, ErrRejected)
	}
	distrusts := start(tls.VersionTLS13, certs.NewCA(t, "another"))
	for _, endpoints := range [][]string{{newer, distrusts}, {distrusts, newer}} {
		require.ErrorIs(t, Rejection(t.Context(), endpoints, cfg), ErrRejected)
	}
}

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
