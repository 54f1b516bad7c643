//go:build linux

package tlsfiles

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
)

// substituted is <(cat name) of a shell.
func substituted(t *testing.T, name string) string {
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.Write(content)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return fmt.Sprint("/dev/fd/", r.Fd())
}

func TestCertificateFromAPipe(t *testing.T) {
	pair := certs.NewCA(t, "ca").Issue(t, "ann", nil)
	c, err := Files{Cert: substituted(t, pair.Cert), Key: substituted(t, pair.Key)}.Config()
	require.NoError(t, err)
	for range 2 { // each handshake asks
		got, err := c.GetClientCertificate(nil)
		require.NoError(t, err)
		require.Equal(t, pair.TLS(t).Certificate, got.Certificate)
	}
}
