package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
)

func TestANewCANeedsNoRestart(t *testing.T) {
	old, next := certs.NewCA(t, "old"), certs.NewCA(t, "next")
	config, err := Files{CA: old.File}.Config()
	require.NoError(t, err)
	c := http.Client{Transport: Following(&http.Transport{TLSClientConfig: config.Clone()})}
	get := func(ca *certs.CA, host string) error {
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "", []string{host}).TLS(t)}}
		s.StartTLS()
		defer s.Close()
		resp, err := c.Get(s.URL)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	require.NoError(t, get(old, "127.0.0.1"))
	require.ErrorContains(t, get(next, "127.0.0.1"), "unknown authority")
	require.NoError(t, os.Rename(next.File, old.File))
	require.NoError(t, get(next, "127.0.0.1"))
	require.ErrorContains(t, get(next, "127.0.0.2"), "not 127.0.0.1")
	require.NoError(t, os.WriteFile(old.File, nil, 0o600))
	require.NoError(t, get(next, "127.0.0.1"), "the previous content counts")
	require.ErrorContains(t, get(old, "127.0.0.1"), "unknown authority")

	config.RootCAs.AddCert(old.Issue(t, "added", nil).TLS(t).Leaf)
	require.Same(t, config.RootCAs, Current(config).RootCAs)
}

func TestOnlyRegularFilesAreReadAgain(t *testing.T) {
	reads := 0
	cas, err := FollowCAFile(os.DevNull, func() (*x509.CertPool, error) {
		reads++
		return x509.NewCertPool(), nil
	})
	require.NoError(t, err)
	Current(&tls.Config{RootCAs: cas})
	require.Equal(t, 1, reads)
}
