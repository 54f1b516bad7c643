package operator

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// These are the last releases with the protocol levels 2, 3 and 4.
const level2Release, level3Release, level4Release = "0.3.0", "0.4.0", "0.11.0"

// report returns the output of a command whose exit code tells the state of the cluster.
func report(m *process.Member, args ...string) string {
	args = append(args, "--endpoints", m.URL())
	out, _ := exec.Command(process.Binary, args...).CombinedOutput()
	return string(out)
}

// awaitReport repeats a command until its output has a text.
func awaitReport(t *testing.T, m *process.Member, command, text string) (out string) {
	t.Helper()
	until(t, command, func(context.Context) error {
		if out = report(m, command); !strings.Contains(out, text) {
			return fmt.Errorf("no %q in:\n%s", text, out)
		}
		return nil
	})
	return out
}

// advised returns the arguments of the first printed command that has some words.
func advised(t *testing.T, out, words string) []string {
	t.Helper()
	found := regexp.MustCompile(`(?m)^ +cairn (.*` + words + `.*)$`).FindStringSubmatch(out)
	require.NotNil(t, found, "no command with %q in:\n%s", words, out)
	return strings.Fields(found[1])
}

// betweenElections repeats a command while it refuses because a member has no leader.
func betweenElections(t *testing.T, code int, args ...string) string {
	t.Helper()
	var out []byte
	until(t, "a leader", func(context.Context) error {
		cmd := exec.Command(process.Binary, args...)
		if out, _ = cmd.CombinedOutput(); strings.Contains(string(out), "has no leader") {
			return fmt.Errorf("%s", out)
		}
		require.Equal(t, code, cmd.ProcessState.ExitCode(), "%s", out)
		return nil
	})
	return string(out)
}

func TestRollback(t *testing.T) {
	t.Parallel()
	previous := previousRelease(t)
	c := newCluster(t, previous, func(m *process.Member) {
		m.Flags = append(m.Flags, "--snapshot-catchup-entries", "5") // snapshots travel, too
	})
	first := c.Members[0]
	roll := func(program string, members ...*process.Member) {
		for _, m := range members {
			if m == first {
				m.Kill()
			} else {
				m.Stop()
			}
			m.Program = program
			c.launch(m, "new")
			c.awaitWhole(m)
			c.lead(m)
			c.writeEverywhere()
		}
	}
	roll("", c.Members...)
	run(t, process.Binary, "member", "heal", "--endpoints", first.URL())
	roll(previous, c.Members...)
	roll("", c.Members...)
	c.finish(c.Group)
}

func TestANewFormatWaitsForTheFinish(t *testing.T) {
	for _, version := range []string{level2Release, level3Release, level4Release} {
		t.Run(version, func(t *testing.T) { fromRelease(t, version, raiseFormat) })
	}
}

func raiseFormat(c cluster) {
	t, first := c.t, c.Members[0]
	old := first.Program
	c.upgradeAtOnce()
	awaitReport(t, first, "doctor", "the upgrade is not finished")
	run(t, process.Binary, "member", "heal", "--endpoints", first.URL())
	saved, err := filepath.Glob(filepath.Join(first.Dir, "before-heal-*.db"))
	require.NoError(t, err)
	if old == released(t, level2Release) {
		require.Len(t, saved, 1, "nobody knows yet whether the source continues the old data")
		run(t, process.Binary, "restore", saved[0], "--data-dir", filepath.Join(t.TempDir(), "old"))
	}

	finish := advised(t, awaitReport(t, first, "status", "not finished"), "upgrade finish")
	require.Contains(t, betweenElections(t, 0, finish...), "cannot join any more")
	require.Contains(t, betweenElections(t, 0, finish...), "already")
	c.writeEverywhere()

	first.Kill()
	first.Program = old
	before := checksums(t, first.Dir)
	require.Contains(t, first.Refusal(), "has format 5")
	require.Equal(t, before, checksums(t, first.Dir))
	first.Program = ""
	c.launch(first, "new")
}

// After "upgrade finish", a backup leads back. The next upgrade has a rollback again.
func TestRollbackThroughABackup(t *testing.T) {
	t.Parallel()
	previous, m := previousRelease(t), process.StartSingle(t)
	require.NotContains(t, awaitReport(t, m, "status", "LEADER"), "not finished")
	backup := filepath.Join(t.TempDir(), "backup.db")
	run(t, process.Binary, "put", "colour", "green", "--endpoints", m.URL())
	run(t, process.Binary, "ctl", "snapshot", "save", backup, "--endpoints", m.URL())
	m.Stop()
	require.NoError(t, os.RemoveAll(m.Dir))
	run(t, previous, "restore", backup, "--data-dir", m.Dir,
		"--initial-advertise-peer-urls", m.PeerURL())
	for _, m.Program = range []string{previous, "", previous} {
		m.Start("--force-new-cluster") // a recovery keeps the rollback, too
		require.Equal(t, "colour\ngreen\n", report(m, "get", "colour"))
		m.Stop()
	}
}

func TestUnfinishedClusterRefusesALearnerThatWouldSplitIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, released(t, level2Release), func(*process.Member) {})
	last := c.Members[2]
	last.Flags = append(last.Flags, "--max-learners", "2")
	c.upgradeAtOnce()
	for _, want := range []string{"added", "too many learner"} {
		require.Contains(t, report(last, "member", "add", "d", "--learner", "--peer-urls",
			"http://"+process.FreeAddr(t)), want)
	}
}
