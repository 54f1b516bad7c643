//go:build linux

package tlsfiles

import (
	"fmt"
	"os"
	"syscall"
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

func TestANamedPipeRenewsItsContent(t *testing.T) {
	name := t.TempDir() + "/cert"
	require.NoError(t, syscall.Mkfifo(name, 0o600))
	has := func(want string) {
		t.Helper()
		for range 2 { // the second time, there is no writer
			got, err := readFile(name)
			require.NoError(t, err)
			require.Equal(t, want, string(got))
		}
	}
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(name, []byte("first"), 0o600) }()
	has("first")
	require.NoError(t, <-written)

	keeper, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // so the writer can end
	require.NoError(t, err)
	t.Cleanup(func() { _ = keeper.Close() })
	require.NoError(t, os.WriteFile(name, []byte("renewed"), 0o600))
	has("renewed")
}
