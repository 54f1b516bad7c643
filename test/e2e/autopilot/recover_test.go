//go:build e2e && unix

package autopilot

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// recoverAt runs "cairn recover" with the options of a member.
func recoverAt(m *member, more ...string) (string, error) {
	out, err := exec.Command(process.Binary, slices.Concat([]string{"recover",
		"--initial-advertise-peer-urls", m.PeerURL(), "--data-dir", m.Dir}, m.Flags,
		more)...).CombinedOutput()
	return string(out), err
}

func TestOneCommandRecoversALostQuorum(t *testing.T) {
	t.Parallel()
	f := found(t, 3)
	a, b, c := f.Members[0], f.Members[1], f.Members[2]
	refuses := func(m *member, text string, more ...string) {
		t.Helper()
		f.await(text, func() string {
			out, err := recoverAt(m, more...)
			require.Error(t, err, out)
			return out
		})
	}
	refuses(c, "needs no recovery", "--yes")
	f.hasFirstKey(c)

	// First from a member that serves, and then from one that waits in its start.
	for _, restarted := range []bool{false, true} {
		f.empty(a)
		f.empty(b)
		if restarted {
			c.Kill()
			c.Launch()
		}
		launch(a, b)
		f.await("cairn recover", func() string {
			out, _ := f.run(c, "doctor")
			return out
		})
		refuses(a, "has no data", "--yes")
		refuses(c, "m3 removes m1, m2")
		refuses(c, "secret", "--yes", "--cluster-secret-file=")
		if !restarted {
			f.logs(a, "without a majority")
			out, _ := f.run(c, "doctor")
			require.Contains(t, out, "waiting does not help")
			require.NotContains(t, out, "goes on by itself")
		}
		out, err := recoverAt(c, "--yes")
		require.NoError(t, err, out)
		f.awaitVoters(a, b, c)
		f.hasFirstKey(a)
	}

	c.Stop() // nothing stays armed
	c.Start()
	require.NotContains(t, c.Out.String(), "forcing a new cluster")
	f.awaitVoters(a, b, c)
	f.Agree()
}
