package server

import (
	"cmp"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/certs"
)

func withAutoTLS(t *testing.T, side config.TLSConfig) *config.Config {
	c := config.Default()
	c.DataDir = t.TempDir()
	c.ListenClientURLs = parsed(t, "https://127.0.0.1:0")
	c.ListenPeerURLs = c.ListenClientURLs
	side.AutoTLS = true
	c.ClientTLS, c.PeerTLS = side, side
	return &c
}

// shakeHands returns the error of the server, or else that of the client.
func shakeHands(server *tlsfiles.Source, client *tls.Config) error {
	near, far := net.Pipe()
	dialed := make(chan error)
	go func() {
		err := tls.Client(far, client).Handshake()
		_, _ = io.Copy(io.Discard, far)
		dialed <- err
	}()
	err := tls.Server(near, server.Server()).Handshake()
	_ = near.Close()
	return cmp.Or(err, <-dialed)
}

func TestAutoTLSKeepsEachDemand(t *testing.T) {
	for _, side := range []config.TLSConfig{
		{ClientCertAuth: true},
		{TrustedCAFile: certs.NewCA(t, "ca").File},
		{AllowedCNs: []string{"a"}},
	} {
		c := withAutoTLS(t, side)
		s, err := openTLS(c, quietLog, false)
		require.NoError(t, err)
		for _, port := range []*tlsfiles.Source{s.clients, s.peers} {
			require.ErrorContains(t, shakeHands(port, &tls.Config{InsecureSkipVerify: true}),
				"didn't provide a certificate")
		}
		var log strings.Builder
		c.Warn(slog.New(slog.NewTextHandler(&log, nil)))
		require.Contains(t, log.String(), "--auto-tls: to accept all, remove --client-cert-auth")
		require.Contains(t, log.String(), "--peer-auto-tls: to accept all, remove --peer-client")
	}
	c := withAutoTLS(t, config.TLSConfig{})
	c.PeerTLS.TrustedCAFile = "missing.pem"
	_, err := openTLS(c, quietLog, false)
	require.ErrorContains(t, err, "missing.pem")
}

func TestSelfSignedMembersWithAllowedNames(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	for name, allowed := range map[string]bool{"a": true, "b": false} {
		p := ca.Issue(t, name, nil)
		s, err := openTLS(withAutoTLS(t, config.TLSConfig{TrustedCAFile: ca.File,
			ClientCertFile: p.Cert, ClientKeyFile: p.Key, AllowedCNs: []string{"a"}}),
			quietLog, false)
		require.NoError(t, err)
		err = shakeHands(s.peers, s.peers.Client())
		require.Equal(t, allowed, err == nil, "%v", err)
	}
}

func TestAnUnreadableRevocationListAcceptsNoMember(t *testing.T) {
	c := config.Default()
	c.PeerTLS.CRLFile = "missing.crl"
	s, err := openTLS(&c, quietLog, true)
	require.NoError(t, err)
	require.ErrorContains(t, s.peers.Client().VerifyConnection(tls.ConnectionState{}),
		"missing.crl")
}
