//go:build e2e

package security

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestASignOutEndsOneTokenOnAllMembers(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte("secret"), 0o600))
	for name, kind := range map[string]string{"simple": "simple",
		"jwt": "jwt,sign-method=HS256,priv-key=" + key} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "--auth-token", kind)
			ended, other := w.token(t, "ann", annPassword), w.token(t, "ann", annPassword)
			status := func(m *process.Member, method, path, token string) int {
				return w.http(t, m, w.nobody, method, path, "", "Authorization", token).status
			}
			const end = "/cairn/v1/session/end"
			require.Equal(t, 401, status(w.Members[0], "POST", end, ""))
			require.Equal(t, 204, status(w.Members[0], "POST", end, ended))
			require.Equal(t, 401, status(w.Members[0], "POST", end, ended))
			for _, m := range w.Members {
				testtime.Until(t, "the end of the token", func() bool {
					return status(m, "POST", "/v3/maintenance/status", ended) == 401
				})
				require.Equal(t, 401, status(m, "GET", "/kv/a", ended))
				require.Equal(t, 401, status(m, "GET", "/cairn/report", ended))
				require.Equal(t, 200, status(m, "POST", "/v3/maintenance/status", other))
			}
			require.ErrorContains(t, w.own(t, w.nobody, ended), "invalid auth token")
			require.NoError(t, w.own(t, w.nobody, other))
		})
	}
}
