package server

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/certs"
)

func parsed(t *testing.T, s string) []url.URL {
	us, err := serverurl.Parse(s)
	require.NoError(t, err)
	return us
}

// L-02, L-03, D-48: the TLS configuration that follows from the options.
func TestTLSSettingsFromOptions(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	p := ca.Issue(t, "", []string{"127.0.0.1"})
	log := slog.New(slog.DiscardHandler)
	open := func(change func(*config.Config)) tlsSources {
		c := config.Default()
		c.DataDir = t.TempDir()
		change(&c)
		require.NoError(t, c.Validate())
		s, err := openTLS(&c, log, false)
		require.NoError(t, err)
		return s
	}
	asks := func(s *tlsfiles.Source) tls.ClientAuthType {
		c, err := s.Server("h2").GetConfigForClient(&tls.ClientHelloInfo{Conn: &net.TCPConn{}})
		require.NoError(t, err)
		return c.ClientAuth
	}
	serving := func(change func(*config.TLSConfig)) tlsSources {
		return open(func(c *config.Config) {
			c.ListenClientURLs = parsed(t, "https://127.0.0.1:0")
			c.ClientTLS = config.TLSConfig{CertFile: p.Cert, KeyFile: p.Key}
			change(&c.ClientTLS)
		})
	}
	s := serving(func(*config.TLSConfig) {})
	require.Equal(t, tls.NoClientCert, asks(s.clients))
	require.Empty(t, s.peers.Client().ServerName)
	s = serving(func(c *config.TLSConfig) { c.TrustedCAFile = ca.File })
	require.Equal(t, tls.RequireAndVerifyClientCert, asks(s.clients))
	s = open(func(c *config.Config) { c.Discovery.SRV = "members.example" })
	require.Equal(t, "members.example", s.peers.Client().ServerName)
	s = open(func(c *config.Config) {
		c.Discovery.SRV = "members.example"
		c.PeerTLS.TrustedCAFile = ca.File
	})
	require.Empty(t, s.peers.Client().ServerName)
	s = open(func(c *config.Config) {
		c.ListenPeerURLs = parsed(t, "https://127.0.0.1:0")
		c.PeerTLS.AutoTLS = true
	})
	require.True(t, s.peers.Client().InsecureSkipVerify)
	require.Nil(t, s.clients)
}
