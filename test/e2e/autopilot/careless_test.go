//go:build e2e && unix

package autopilot

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
)

// Each of these would have a place, because it asks for five voters.
func TestWrongMachinesStayOutside(t *testing.T) {
	heavy(t)
	f, other := found(t, 3), plan(t, 0)
	other.common, other.ca, other.root = f.common, f.ca, f.root
	launch(other.extend(1)...)
	other.begin()
	first, twin := f.Members[0], f.Members[1]
	for _, x := range []struct {
		reason string
		known  bool // to the cluster
		flags  []string
	}{
		{"another process answers at its peer URL", true,
			[]string{"--name", twin.Name, "--initial-advertise-peer-urls", twin.PeerURL()}},
		{"start with another --name", true, []string{"--name", twin.Name}},
		{"cannot call it at", true,
			[]string{"--initial-advertise-peer-urls", "http://" + process.FreeAddr(t)}},
		{"another --initial-cluster-token", false, []string{"--initial-cluster-token=other"}},
		{"secret", false, []string{"--cluster-secret-file", secretFile(t)}},
		{"the cluster has a secret", false, []string{"--cluster-secret-file="}},
		{"belong to different clusters", false, []string{"--initial-cluster", other.Initial()}},
	} {
		m := f.machine("wrong", "--cluster-size=5", "--join", f.Leader().PeerURL())
		m.Launch(x.flags...)
		f.shows(m, x.reason)
		f.logs(m, x.reason)
		if x.known {
			f.shows(first, x.reason)
		}
		m.Stop()
		require.NoDirExists(t, filepath.Join(m.Dir, "member"))
	}
	require.Contains(t, f.machine("open").Refusal("--cluster-secret-file=",
		"--listen-peer-urls=http://0.0.0.0:0"), "needs a protected peer port")
	f.awaitVoters(f.Members...)

	// The copy of a spare's disk is a member of its own.
	spare, clone := f.spare("spare"), f.machine("clone", "--initial-cluster", f.Initial())
	f.shows(first, "spare waits: it is a spare")
	out, err := f.run(first, "member shrink --keep m1,m2"+patient)
	require.Error(t, err)
	require.Contains(t, out, "would fill the cluster up to")
	spare.Stop()
	require.NoError(t, os.CopyFS(clone.Dir, os.DirFS(spare.Dir)))
	spare.Launch("--cluster-size=5")
	clone.Launch("--cluster-size=5")
	f.awaitVoters(append(f.Members, spare, clone)...)
	f.Agree()
}

func TestARestoreMeanwhile(t *testing.T) {
	heavy(t)
	f := found(t, 3)
	a, b, c := f.Members[0], f.Members[1], f.Members[2]
	backup := filepath.Join(t.TempDir(), "backup.db")
	f.must(a, "ctl snapshot save "+backup)
	restore := func() (string, error) {
		out, err := exec.Command(process.Binary, "restore", backup, "--name", a.Name,
			"--data-dir", a.Dir, "--initial-advertise-peer-urls", a.PeerURL()).CombinedOutput()
		return string(out), err
	}
	f.empty(a)
	f.empty(b)
	launch(a, b)
	f.logs(a, "without a majority")
	f.shows(c, "autopilot does nothing without a majority")
	out, err := restore()
	require.Error(t, err)
	require.Contains(t, out, "in use")
	a.Stop()
	out, err = restore()
	require.NoError(t, err, out)
	a.Launch()
	f.logs(b, "belong to different clusters")
	f.empty(c)
	c.Launch()
	f.awaitVoters(a, b, c)
	f.hasFirstKey(c)
	f.Agree()
}

// Each release joins under a leader of the other.
func TestJoinersBesideThePreviousRelease(t *testing.T) {
	heavy(t)
	old, err := release.Build(release.Previous)
	require.NoError(t, err)
	f := plan(t, 3)
	for _, m := range f.Members {
		m.Program = old
		m.Launch()
	}
	f.begin()
	a, b := f.Members[0], f.Members[1]
	spare := f.spare("spare")
	f.logs(spare, "it is a spare")
	spare.Stop()
	f.empty(a)
	a.Program = ""
	a.Launch("--leader-priority=1")
	f.awaitVoters(f.Members...)
	f.await("etcd_server_is_leader 1", func() string { return get(a, "/metrics") })
	f.empty(b)
	b.Launch()
	f.awaitVoters(f.Members...)
	a.Stop() // nothing has ended the rollback
	a.Program = old
	a.Start()
	f.hasFirstKey(a)
	f.Agree()
}

func TestThePreviousReleaseReadsTheReport(t *testing.T) {
	heavy(t)
	old, err := release.Build(release.Previous)
	require.NoError(t, err)
	f := found(t, 3)
	m := f.Members[0]
	f.await(`"size":3`, func() string { return get(m, "/cairn/report") })
	for _, command := range []string{"status", "doctor"} {
		f.await("protocol 5", func() string {
			out, _ := f.runProgram(old, m, command) // a busy machine has findings
			return out
		})
	}
}

func TestBesideAnEtcd(t *testing.T) {
	heavy(t)
	f := plan(t, 2)
	etcd, joiner := f.Members[1], f.Members[0]
	etcd.Program, etcd.Flags, etcd.TLS = os.Getenv("ETCD_PROGRAM"), nil, nil
	require.NotEmpty(t, etcd.Program, "set ETCD_PROGRAM")
	etcd.Start("--initial-cluster", etcd.Name+"="+etcd.PeerURL())
	joiner.Launch("--cluster-secret-file=")
	f.shows(joiner, "it runs etcd")
}
