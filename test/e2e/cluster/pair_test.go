//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// Pacemaker's agent writes the file before each start, and forces a new cluster at each loss of
// the peer.
func TestOneOfTwoVotersIsForcedAtEachLossOfItsPeer(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 2)
	m, peer, file := g.Members[0], g.Members[1], filepath.Join(t.TempDir(), "config.yaml")
	restartForced := func() {
		m.Stop()
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `force-new-cluster: true
name: %s
data-dir: %s
listen-client-urls: %[3]s
advertise-client-urls: %[3]s
listen-peer-urls: %[4]s
initial-advertise-peer-urls: %[4]s
`, m.Name, m.Dir, m.URL(), m.PeerURL()), 0o600))
		m.Start("--config-file", file)
	}
	peer.Kill()
	restartForced()
	_, err := g.Connect(m).MemberAdd(process.Within(t, process.Patience), []string{peer.PeerURL()})
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(peer.Dir))
	peer.Start("--initial-cluster-state=existing", "--initial-cluster", g.Initial())
	putOrder(g, "paid")

	restartForced() // the peer runs
	awaitText(t, m.Out, "ignoring force-new-cluster")

	peer.Kill()
	m.Kill()
	m.Launch("--config-file", file) // the option was only left in the file
	awaitText(t, m.Out, "ignoring force-new-cluster")

	restartForced()
	requireOrder(g, "paid", m)
}
