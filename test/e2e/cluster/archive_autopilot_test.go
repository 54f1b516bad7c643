//go:build e2e && unix

package cluster

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
)

const standbyFile = `name: %s
data-dir: %s
initial-advertise-peer-urls: %[3]s
listen-peer-urls: %[3]s
initial-cluster: %s
autopilot: true
peer-transport-security:
  cert-file: %s
  key-file: %s
  trusted-ca-file: %s
  client-cert-auth: true
`

// One standby is down during the promotion, and another one restarts without it.
func TestStandbysWithAutopilotNeedOnlyAMajority(t *testing.T) {
	t.Parallel()
	a, ca := newArchive(t, t.TempDir()), certs.NewCA(t, "peers")
	pair := ca.Issue(t, "peer", []string{"127.0.0.1"})
	old := process.StartSingle(t, a.memberFlags()...)
	a.await(mustPut(t, old.Connect(), "k", "v"), 1)
	g := unstarted(t, "--peer-cert-file", pair.Cert, "--peer-key-file", pair.Key,
		"--peer-trusted-ca-file", ca.File, "--peer-client-cert-auth")
	for _, m := range g.Members {
		m.PeerTLS = true
	}
	command := func(m *process.Member) []string {
		return slices.Concat([]string{"restore", "--follow", "--if-empty",
			"--config-file", m.Dir + ".yaml"}, a.flags)
	}
	var standbys [3]*process.Server
	launch := func(i int) *process.Output {
		standbys[i] = process.Background(t, process.Binary, command(g.Members[i])...)
		return standbys[i].Out
	}
	var outputs []*process.Output
	for i, m := range g.Members {
		require.NoError(t, os.WriteFile(m.Dir+".yaml", fmt.Appendf(nil, standbyFile,
			m.Name, m.Dir, m.PeerURL(), g.Initial(), pair.Cert, pair.Key, ca.File), 0o600))
		outputs = append(outputs, launch(i))
	}
	for _, out := range outputs {
		out.Await(t, "following: revision")
	}
	for _, standby := range standbys[1:] {
		require.True(t, standby.Running(), standby.Printed())
		standby.Kill()
	}
	launch(1).Await(t, "following: revision")

	old.Stop()
	a.run("archive", "promote", "--force")
	flags := []string{"--autopilot", "--initial-cluster", g.Initial()}
	for _, standby := range standbys[:2] {
		standby.AwaitSuccess(t)
	}
	g.Members[0].Launch(flags...)
	g.Members[1].Start(flags...)
	late := g.Members[2]
	run(t, command(late)...)
	late.Start(flags...)
	g.Agree()
	keys, _ := contents(t, late)
	require.Equal(t, map[string]string{"k": "v"}, keys)

	late.Kill()
	require.NoError(t, os.RemoveAll(late.Dir))
	require.Contains(t, run(t, command(late)...), "joins it by autopilot")
	require.NoDirExists(t, late.Dir)

	// Two members have lost their disks, and the third one is silent. The same command gives them
	// the data of the promotion again. They must not serve these without the later writes.
	survivor, lost := g.Members[0], g.Members[1:]
	mustPut(t, survivor.Connect(), "later", "v")
	survivor.Kill()
	lost[0].Kill()
	require.NoError(t, os.RemoveAll(lost[0].Dir))
	for _, m := range lost {
		require.Contains(t, run(t, command(m)...), "Restored")
		m.Launch(flags...)
	}
	lost[0].Out.Await(t, "only bootstraps a cluster when all members answer")
	survivor.Launch(flags...)
	lost[0].Out.Await(t, "autopilot does nothing without a majority")
}

// The promoted cluster writes to the same archive. A member on a lost disk must not follow it.
func TestAStandbyDoesNotFollowItsOwnCluster(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	old := process.StartSingle(t, a.memberFlags()...)
	a.await(mustPut(t, old.Connect(), "k", "v"), 1)
	old.Stop()
	a.run("archive", "promote", "--force")
	m := process.NewMember(t, "standby", append(a.memberFlags(), "--autopilot")...)
	require.NoError(t, os.WriteFile(m.Dir+".yaml", fmt.Appendf(nil, "name: %s\ndata-dir: %s\n"+
		"initial-advertise-peer-urls: %s\nautopilot: true\n", m.Name, m.Dir, m.PeerURL()), 0o600))
	restore := append([]string{"restore", "--follow", "--if-empty", "--config-file",
		m.Dir + ".yaml"}, a.flags...)
	require.Contains(t, run(t, restore...), "Restored")
	m.Start()
	a.await(mustPut(t, m.Connect(), "later", "v"), 1)
	m.Stop()
	require.NoError(t, os.RemoveAll(m.Dir))
	require.Contains(t, run(t, restore...), "The archive has the cluster of this standby")
	m.Launch()
	m.Out.Await(t, "the archive has a cluster")
}
