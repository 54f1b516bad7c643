package server

import (
	"context"
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/config"
)

// A program that embeds a member changes only what differs from the defaults.
func TestAdvertisedURLs(t *testing.T) {
	c := config.Default()
	c.ListenClientURLs = parsed(t, "http://127.0.0.1:12379")
	require.NoError(t, c.Validate())
	c.ListenClientURLs = parsed(t, "http://0.0.0.0:12379")
	require.ErrorContains(t, c.Validate(), "--advertise-client-urls is required: clients cannot connect to http://0.0.0.0:12379")
	c.Proxy.Mode = config.ProxyOn
	require.NoError(t, c.Validate())
}

// the tools connect to this URL by default.
func TestDefaultClientURL(t *testing.T) {
	urls := config.Default().ListenClientURLs
	require.Len(t, urls, 1)
	require.Equal(t, "http://localhost:2379", urls[0].String())
}

// The response to a watch may take any time.
func TestAnswersHaveNoTimeLimit(t *testing.T) {
	w := listener.NewHTTPServer(nil, slog.New(slog.DiscardHandler))
	require.Zero(t, w.ReadTimeout)
	require.Zero(t, w.WriteTimeout)
}

func TestIgnoredTLSSettingsAreLogged(t *testing.T) {
	c := config.Default()
	c.ClientTLS.ClientCertAuth = true
	c.PeerTLS.CertFile = "peer.pem"
	var b strings.Builder
	c.WarnUnusedTLS(slog.New(slog.NewTextHandler(&b, nil)))
	require.Contains(t, b.String(), "scheme is http or unix while --client-cert-auth is enabled; "+
		"ignoring client cert auth for this url\" client-url=http://localhost:2379")
	require.Contains(t, b.String(), "scheme is http or unix while key and cert files are present; "+
		"ignoring key and cert files\" peer-url=http://localhost:2380")
	require.Equal(t, 2, strings.Count(b.String(), "\n"))
}

func TestALogThatCannotBeOpenedStopsTheStart(t *testing.T) {
	dir := t.TempDir()
	c := config.Default()
	c.DataDir = filepath.Join(dir, "data")
	c.LogOutputs = []string{"stderr", filepath.Join(dir, "none", "x.log")}
	_, err := Start(context.Background(), c)
	require.ErrorContains(t, err, "--log-outputs: ")
	require.ErrorContains(t, err, "no such file or directory")
	require.NoDirExists(t, c.DataDir)
}

func TestLocalAddr(t *testing.T) {
	for urls, want := range map[string]net.Addr{
		"http://localhost:2380":                        nil,
		"http://127.0.0.1:2380 http://0.0.0.0:2380":    nil,
		"http://127.0.0.1:2380 https://10.0.0.1:2380":  &net.TCPAddr{IP: net.ParseIP("10.0.0.1")},
		"http://node1:2380 http://[2001:db8::1]:2380":  &net.TCPAddr{IP: net.ParseIP("2001:db8::1")},
		"http://10.0.0.1:2380 http://192.168.0.1:2380": &net.TCPAddr{IP: net.ParseIP("10.0.0.1")},
	} {
		c := config.Default()
		c.InitialAdvertisePeerURLs = nil
		for u := range strings.FieldsSeq(urls) {
			c.InitialAdvertisePeerURLs = append(c.InitialAdvertisePeerURLs, parsed(t, u)...)
		}
		require.Nil(t, c.LocalAddr())
		c.SetMemberLocalAddr = true
		require.Equal(t, want, c.LocalAddr(), urls)
	}
}

func TestFeatures(t *testing.T) {
	c := config.Default()
	require.Equal(t, "None", c.SetFeatures(map[string]bool{"None": true}))
	require.Empty(t, c.SetFeatures(map[string]bool{"AllAlpha": true, "CompactHashCheck": false}))
	require.False(t, c.CompactHashCheck)
	require.True(t, c.SetMemberLocalAddr)
	require.Equal(t, int64(math.MaxInt64), c.InitialCorruptCheckMaxBytes)
}
