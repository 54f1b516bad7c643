//go:build e2e

package security

import (
	"crypto/tls"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// HTTP may have separate addresses, with the same checks as the client addresses, which then serve
// only gRPC.
func TestHTTPHasItsOwnAddress(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t, "clients")
	server, good, bad := ca.Issue(t, "", local), ca.Issue(t, "", nil), ca.Issue(t, "", nil)
	crl := filepath.Join(t.TempDir(), "crl.der")
	ca.Revoke(t, crl, bad)
	addr := process.FreeAddr(t)
	m := process.NewMember(t, "a", append(pairFlags("", server, ca), "--client-crl-file", crl,
		"--listen-client-http-urls", "https://"+addr)...)
	m.TLS = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{good.TLS(t)}}
	m.Launch("--initial-cluster", "a="+m.PeerURL())
	get := func(addr, path string, pairs ...certs.Pair) (int, error) {
		cfg := &tls.Config{RootCAs: ca.Pool()}
		for _, p := range pairs {
			cfg.Certificates = append(cfg.Certificates, p.TLS(t))
		}
		r, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: cfg,
			DisableKeepAlives: true}, Timeout: testtime.Patience}).Get("https://" + addr + path)
		if err != nil {
			return 0, err
		}
		_ = r.Body.Close()
		return r.StatusCode, nil
	}
	testtime.Until(t, "the health of "+addr, func() bool {
		code, err := get(addr, "/health", good)
		return err == nil && code == http.StatusOK
	})
	for _, path := range []string{"/version", "/metrics", "/readyz"} {
		code, err := get(addr, path, good)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, code, path)
		code, err = get(m.Client, path, good)
		require.NoError(t, err)
		require.Equal(t, http.StatusMisdirectedRequest, code, path)
	}
	_, err := get(addr, "/version")
	require.Error(t, err, "a client without a certificate")
	_, err = get(addr, "/version", bad)
	require.Error(t, err, "a client with a revoked certificate")
	g := &process.Group{T: t, Members: []*process.Member{m}}
	_, err = g.Connect(m).Put(testtime.Context(t), "k", "v")
	require.NoError(t, err)
	http2Only := &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{good.TLS(t)},
		NextProtos: []string{"h2"}, ServerName: "127.0.0.1"}
	c, err := tls.Dial("tcp", addr, http2Only)
	if err == nil {
		_ = c.Close()
	}
	require.Error(t, err, "gRPC is not served there")
}
