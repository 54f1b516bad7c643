package server

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/certs"
)

func TestAutoTLSKeepsDemandsThatOthersCanMeet(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	p := ca.Issue(t, "a", nil)
	for _, row := range []struct {
		tls     config.TLSConfig
		clients bool
		peers   bool
	}{
		{config.TLSConfig{}, false, false},
		{config.TLSConfig{TrustedCAFile: ca.File}, true, false},
		{config.TLSConfig{TrustedCAFile: ca.File, ClientCertFile: p.Cert, ClientKeyFile: p.Key},
			true, true},
	} {
		c := config.Default()
		c.DataDir = t.TempDir()
		c.ListenClientURLs = parsed(t, "https://127.0.0.1:0")
		c.ListenPeerURLs = c.ListenClientURLs
		row.tls.AutoTLS, row.tls.ClientCertAuth = true, true
		c.ClientTLS, c.PeerTLS = row.tls, row.tls
		var log strings.Builder
		_, err := openTLS(&c, slog.New(slog.NewTextHandler(&log, nil)), false)
		require.NoError(t, err)
		require.Equal(t, row.clients, c.ClientTLS.ClientCertAuth)
		require.Equal(t, row.peers, c.PeerTLS.ClientCertAuth)
		require.Equal(t, 2, strings.Count(log.String(), "needs a certificate"))
	}
}
