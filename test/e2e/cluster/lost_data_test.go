//go:build e2e && unix

package cluster

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func putOrder(g *process.Group, value string) {
	g.T.Helper()
	_, err := g.Connect(g.Leader()).Put(testtime.Context(g.T), "order", value)
	require.NoError(g.T, err)
}

func requireOrder(g *process.Group, want string, on ...*process.Member) {
	g.T.Helper()
	for _, m := range on {
		r, err := g.Connect(m).Get(testtime.Context(g.T), "order")
		require.NoError(g.T, err)
		require.Len(g.T, r.Kvs, 1)
		require.Equal(g.T, want, string(r.Kvs[0].Value))
	}
}

// coldCopy copies the data of a stopped member. The result puts the copy back.
func coldCopy(m *process.Member) (putBack func()) {
	dir := filepath.Join(m.T.TempDir(), "copy")
	require.NoError(m.T, os.CopyFS(dir, os.DirFS(m.Dir)))
	return func() {
		require.NoError(m.T, os.RemoveAll(m.Dir))
		require.NoError(m.T, os.Rename(dir, m.Dir))
	}
}

// refusesUnchanged requires that a start is refused, and that it changes no file.
func refusesUnchanged(m *process.Member, want string, flags ...string) {
	m.T.Helper()
	sums := func() map[string]uint32 {
		all := map[string]uint32{}
		require.NoError(m.T, filepath.WalkDir(m.Dir, func(p string, d fs.DirEntry, e error) error {
			if e != nil || d.IsDir() {
				return e
			}
			b, err := os.ReadFile(p)
			all[p] = crc32.ChecksumIEEE(b)
			return err
		}))
		return all
	}
	before := sums()
	require.Contains(m.T, m.Refusal(flags...), want)
	require.Equal(m.T, before, sums())
}

// endsWhenWitnessStarts starts a member alone, and then another one that knows its past.
func endsWhenWitnessStarts(g *process.Group, lost, witness *process.Member) {
	g.T.Helper()
	lost.Launch("--initial-cluster", g.Initial())
	lost.Out.Await(g.T, "opened data directory")
	witness.Launch()
	lost.AwaitEnd()
	require.Equal(g.T, 1, lost.Cmd.ProcessState.ExitCode(), "%s", lost.Out)
	require.Contains(g.T, lost.Out.String(), "member replace")
}

// Only a member that lacks the last write runs beside the empty one.
func TestWipedMemberEndsWithTheCommandThatReplacesIt(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	g.Agree()
	complete := g.Leader()
	stale, lost := g.Others(complete)[0], g.Others(complete)[1]
	stale.Stop()
	putOrder(g, "paid")
	complete.Kill()
	lost.Kill()
	require.NoError(t, os.RemoveAll(lost.Dir))
	endsWhenWitnessStarts(g, lost, stale)

	require.NoError(t, os.RemoveAll(lost.Dir))
	for _, state := range []string{"new", "existing"} {
		out := lost.Refusal("--initial-cluster", g.Initial(), "--initial-cluster-state", state)
		require.Contains(t, out, "has already been bootstrapped")
		require.NoDirExists(t, lost.Dir)
	}

	complete.Start()
	printed := regexp.MustCompile(`(?m)^ +cairn (ctl .*)`).FindStringSubmatch(lost.Out.String())[1]
	replace := exec.CommandContext(testtime.Context(t), process.Binary,
		strings.Fields(strings.Replace(printed, "OTHER-MEMBER", complete.URL(), 1))...)
	out := &process.Output{}
	replace.Stdout, replace.Stderr = out, out
	require.NoError(t, replace.Start())
	out.Await(t, "to be started")
	lost.Start("--initial-cluster", g.Initial(), "--initial-cluster-state", "existing")
	require.NoError(t, replace.Wait(), "%s", out)
	g.Agree()
	requireOrder(g, "paid", g.Members...)
}

func TestOlderCopyEndsOrWaits(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	leader := g.Leader()
	other, lost := g.Others(leader)[0], g.Others(leader)[1]
	lost.Stop()
	putBack := coldCopy(lost)
	putOrder(g, "open")
	lost.Start()
	g.Agree()
	testtime.Until(t, "the saved progress of another member", func() bool {
		s := g.Status(lost) // an election adds an entry
		seen := fmt.Sprintf(`{"member":%d,"term":%d,"index":%d}`, s.Header.MemberId, s.RaftTerm,
			s.RaftAppliedIndex)
		b, _ := os.ReadFile(filepath.Join(other.Dir, "member", "progress"))
		return strings.Contains(string(b), seen)
	})
	other.Kill()
	putOrder(g, "paid")
	lost.Kill()
	putBack()
	refusesUnchanged(lost, "has an older copy") // beside the same leader

	leader.Kill()
	lost.Launch()
	lost.Out.Await(t, "opened data directory")
	other.Launch()
	lost.Out.Await(t, "waits without a vote") // the two lack the last write
	testtime.Until(t, "the doctor to name only the leader", func() bool {
		out, _ := exec.Command(process.Binary, "doctor", "--endpoints", lost.URL()).CombinedOutput()
		return strings.Contains(string(out), "does not vote until it has heard "+leader.Name+"\n")
	})

	leader.Start()
	lost.Await()
	other.Await()
	requireOrder(g, "paid", g.Members...)
}

// compat/operator has copies of different moments.
func TestAllMembersStartFromCopies(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	putOrder(g, "copied")
	var putBack []func()
	for _, m := range g.Members {
		m.Stop()
		putBack = append(putBack, coldCopy(m))
	}
	g.Start()
	putOrder(g, "later")
	for i, m := range g.Members {
		m.Kill()
		putBack[i]()
	}
	g.Start()
	requireOrder(g, "copied", g.Members...)
}

func TestForceNewClusterFromAFile(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	putOrder(g, "paid")
	g.Agree()
	m, file := g.Members[0], filepath.Join(t.TempDir(), "cairn.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `force-new-cluster: true
name: %s
data-dir: %s
listen-client-urls: %[3]s
advertise-client-urls: %[3]s
listen-peer-urls: %[4]s
initial-advertise-peer-urls: %[4]s
`, m.Name, m.Dir, m.URL(), m.PeerURL()), 0o600))
	m.Stop()
	for _, other := range g.Members[1:] {
		refusesUnchanged(m, "--force-new-cluster is refused", "--config-file", file)
		other.Kill()
	}
	g.Members = g.Members[:1]
	membersAfterStart := func() int {
		m.Start("--config-file", file)
		list, err := g.Connect().MemberList(testtime.Context(t))
		require.NoError(t, err)
		return len(list.Members)
	}
	require.Equal(t, 1, membersAfterStart())
	_, err := g.Connect().MemberAddAsLearner(testtime.Context(t),
		[]string{"http://" + process.FreeAddr(t)})
	require.NoError(t, err)
	m.Kill()
	require.Equal(t, 2, membersAfterStart(), "the option was left in the file")
	m.Out.Await(t, "ignoring force-new-cluster")
	m.Stop()
	m.Start()
	m.Stop()
	require.Equal(t, 1, membersAfterStart(), "after a start without the option")
	requireOrder(g, "paid", m)
}
