//go:build e2e && unix

package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

// newSecret makes a cluster secret.
func newSecret(t *testing.T) string {
	out, err := exec.Command(process.Binary, "secret", "new").Output()
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

// TestSecretIsExchanged: a cluster without a secret gets one, then a second one, and then removes
// the first one, while clients write on every member. No write takes effect twice.
// After that, members reject the first secret.
func TestSecretIsExchanged(t *testing.T) {
	t.Parallel()
	first, second := newSecret(t), newSecret(t)
	g := &process.Group{T: t}
	files := map[*process.Member]string{}
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name)
		files[m] = filepath.Join(t.TempDir(), "secret")
		g.Members = append(g.Members, m)
	}
	g.Start()
	write := func(m *process.Member, lines ...string) {
		// A new file replaces the old one, as tools that deliver secrets do.
		next := files[m] + ".next"
		require.NoError(t, os.WriteFile(next, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
		require.NoError(t, os.Rename(next, files[m]))
	}
	read := func(m *process.Member, n int) {
		testtime.Until(t, "the new secrets", func() bool {
			return strings.Count(m.Out.String(), "the cluster's secrets have changed") >= n
		})
	}
	for _, m := range g.Members { // a member without a secret needs a restart to get one
		write(m, first, "none")
		m.Stop()
		m.Flags = append(m.Flags, "--cluster-secret-file", files[m])
		m.Start()
	}
	c := g.Connect()
	l := workload.Start(t, workload.Config{Think: time.Millisecond, OnlyNew: true})
	for _, m := range slices.Repeat(g.Members, 4) {
		l.Add(m.Name, workload.Etcd(g.Connect(m)))
	}
	for round, lines := range [][]string{{first}, {first, second}, {second}} {
		for _, m := range g.Members {
			write(m, lines...)
			read(m, round+1)
		}
	}
	l.GoesOn(30, "a", "b", "c")
	l.Finish(workload.Etcd(c))
	g.Agree()

	// A member that joins without the secret gets a clear error.
	d := process.NewMember(t, "d")
	testtime.UntilNoError(t, "the learner", func() error {
		_, err := c.MemberAddAsLearner(testtime.Context(t), []string{d.PeerURL()})
		return err
	})
	d.Launch("--initial-cluster-state", "existing", "--initial-cluster", g.Initial(d))
	d.AwaitEnd()
	require.Contains(t, d.Out.String(), "the cluster has a secret: start this member with")

	lead := g.Leader()
	old := g.Others(lead)[0]
	write(old, first)
	read(old, 4)
	lead.Out.Await(t, "another cluster secret")
	_, err := g.Connect(g.Others(old)...).Put(testtime.Context(t), "k", "w")
	require.NoError(t, err)
	r := g.Status(old)
	require.True(t, r == nil || r.Leader == 0 || r.RaftAppliedIndex < g.Status(
		lead).RaftAppliedIndex, "it still hears of writes")
}
