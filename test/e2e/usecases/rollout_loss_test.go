//go:build e2e && linux

package usecases

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// awaitCopy waits until the local copy of a machine is saved.
func (f *fleet) awaitCopy(m *machine) {
	testtime.Until(f.t, "the local copy", func() bool { return len(f.copiesOf(m)) > 0 })
}

// runPrinted runs the command at the end of a refusal, as a person would.
func (f *fleet) runPrinted(refusal string) {
	_, line, found := strings.Cut(refusal, ": cairn put ")
	require.True(f.t, found, refusal)
	line, _, _ = strings.Cut(line, "\n")
	cmd := exec.Command("sh", "-c", `cairn() { "$0" "$@"; }; cairn put `+line, process.Binary)
	cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+f.member.Client)
	out, err := cmd.CombinedOutput()
	require.NoError(f.t, err, "%s", out)
}

func TestRolloutKeepsTheSettingsThatAClusterHasLost(t *testing.T) {
	f := newFleet(t, 0)
	f.output("put", "files/a", "1")
	f.output("ctl", "snapshot", "save", "backup")
	f.output("put", "files/b", "2")
	m := f.addMachine("--files", "files=conf", "--shutdown-delay", "0s")
	f.awaitCopy(m)
	const lacks = `the cluster lacks "files/b", and shows no deletion`

	// The cluster is emptied, and its refill stops halfway.
	f.member.Kill()
	f.member.Dir = filepath.Join(f.dir, "emptied")
	f.member.Start()
	f.output("put", "config/color", "green")
	f.output("put", "files/a", "1")
	m.says(lacks)
	f.cutPower(m)
	f.boot(m)
	m.says(lacks)
	f.awaitColor("blue", m)
	require.FileExists(t, filepath.Join(f.dir, "conf", "b"))
	f.output("put", "files/b", "2")
	f.awaitColor("green", m)
	require.FileExists(t, filepath.Join(f.dir, "conf", "b"))

	if os.Getenv("ETCD_PROGRAM") != "" { // it cannot open the folder of this restore
		return
	}
	// An older state is restored on purpose.
	f.member.Kill()
	f.member.Dir = filepath.Join(f.dir, "restored")
	f.output("restore", "backup", "--data-dir", f.member.Dir, "--name", f.member.Name,
		"--initial-cluster", f.member.Name+"="+f.member.PeerURL(),
		"--initial-advertise-peer-urls", f.member.PeerURL())
	f.member.Start()
	testtime.Until(t, "the record", func() bool {
		return strings.Contains(f.output("get", ".cairn/instances/", "--prefix"), "no deletion")
	})
	halt := f.awaitHalt()
	require.Contains(t, halt, lacks)
	f.awaitColor("green", m)
	f.runPrinted(halt)
	f.awaitColor("blue", m)
	require.NoFileExists(t, filepath.Join(f.dir, "conf", "b"))
}

func TestRolloutTakesADeletionThatACompactionHasHidden(t *testing.T) {
	if os.Getenv("ETCD_PROGRAM") != "" {
		t.Skip("without the ID of a history, that looks like a restore")
	}
	f := newFleet(t, 0)
	f.output("put", "canary/color", "green")
	m := f.addMachine("--env", "canary", "--shutdown-delay", "0s")
	f.awaitCopy(m)
	f.cutPower(m)
	f.output("del", "canary/color")
	_, revision, _ := strings.Cut(f.output("put", "x", "", "-w", "fields"), `"Revision" : `)
	f.output("compaction", strings.Fields(revision)[0])
	f.boot(m)
	f.awaitColor("blue", m)
	require.NotContains(t, m.out.String(), "no deletion")
}

func TestRunWithoutWatchKeepsTheFilesThatAClusterHasLost(t *testing.T) {
	f := newFleet(t, 0)
	run := func(flags ...string) (string, error) {
		cmd := exec.Command(process.Binary, slices.Concat([]string{"run", "--files", "files=conf"},
			flags, []string{"--", "sh", "-c", "cat conf/*"})...)
		cmd.Dir, cmd.Env = f.dir, append(os.Environ(), "ETCDCTL_ENDPOINTS="+f.member.Client)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	shows := func(want string) {
		out, err := run()
		require.NoError(t, err, out)
		require.Equal(t, want, out)
	}
	compact := func() {
		_, revision, _ := strings.Cut(f.output("put", "x", "", "-w", "fields"), `"Revision" : `)
		f.output("compaction", strings.Fields(revision)[0])
	}
	for _, name := range []string{"a", "b", "c"} {
		f.output("put", "files/"+name, name)
	}
	shows("abc")
	f.output("del", "files/c")
	if os.Getenv("ETCD_PROGRAM") == "" { // without the ID of a history, that looks like a restore
		compact()
	}
	shows("ab")

	f.member.Kill()
	f.member.Dir = filepath.Join(f.dir, "emptied")
	f.member.Start()
	f.output("put", "config/color", "blue") // so that the next key gets its old revision
	f.output("put", "files/a", "A")
	var refusal string
	for _, flags := range [][]string{nil, {"--service", "web", "--addr", "127.0.0.1:1"}} {
		var err error
		refusal, err = run(flags...)
		require.Error(t, err, refusal)
		require.Contains(t, refusal, `the cluster lacks "files/b", and shows no deletion`)
		require.FileExists(t, filepath.Join(f.dir, "conf", "b"))
		for range 10 { // the compaction must not turn the loss into a deletion
			compact()
		}
	}
	f.runPrinted(refusal)
	shows("A")
}
