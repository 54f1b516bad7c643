//go:build e2e && linux

package single

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/process"
)

func TestInputThatWindowsHasSaved(t *testing.T) {
	t.Parallel()
	saved := func(s string) string { return "\ufeff" + strings.ReplaceAll(s+"\n\n", "\n", "\r\n") }
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret, []byte(saved(clustersecret.New().String())), 0o600))
	m := process.StartSingle(t, "--cluster-secret-file", secret)

	r, err := http.Post(m.URL()+"/v3/kv/put", "application/json",
		strings.NewReader(saved(`{"key": "YQ==", "value": "Yg=="}`)))
	require.NoError(t, err)
	require.NoError(t, r.Body.Close())
	require.Equal(t, http.StatusOK, r.StatusCode)

	txn := exec.Command(process.Binary, "ctl", "--endpoints", m.URL(), "txn")
	txn.Stdin = strings.NewReader(saved("value(\"a\") = \"b\"\n\nget a"))
	out, err := txn.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, "SUCCESS\n\na\nb\n", string(out))
}
