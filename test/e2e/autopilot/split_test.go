//go:build e2e && unix

package autopilot

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/process"
)

func TestAnOverruledRecoveryIsNoticedAndTakenBack(t *testing.T) {
	t.Parallel()
	f := found(t, 3)
	a, b, c := f.Members[0], f.Members[1], f.Members[2]
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret, []byte(clustersecret.New().String()), 0o600))
	wrong := "--cluster-secret-file=" + secret
	a.Stop()
	a.Launch(wrong)
	f.await("m2 runs, but the connection is refused", func() string {
		out, err := recoverAt(a, wrong)
		require.Error(t, err, out)
		return out
	})
	out, err := recoverAt(a, wrong, "--yes", "--overrule")
	require.NoError(t, err, out)
	require.Regexp(t, "Overruled: m2 runs.*two clusters take writes", out)
	for _, line := range []string{"status", "doctor", "upgrade finish"} {
		f.await("two clusters take writes", func() string {
			out, err := exec.Command(process.Binary, append(strings.Fields(line+patient),
				"--endpoints", a.URL()+","+b.URL(), "--cacert", f.ca.File, "--cert", f.root.Cert,
				"--key", f.root.Key)...).CombinedOutput()
			require.Error(t, err, string(out))
			return string(out)
		})
	}

	a.Stop()
	a.Launch()
	b.AwaitEnd()
	c.AwaitEnd()
	f.empty(a)
	for _, m := range []*member{b, c} {
		require.Contains(t, m.Out.String(), "may be the only copy")
		require.Contains(t, m.Refusal(), "permanently removed")
		require.NoError(t, os.Remove(filepath.Join(m.Dir, "member", "removed")))
	}
	launch(a, b, c)
	f.awaitVoters(a, b, c)
	f.hasFirstKey(a)
}
