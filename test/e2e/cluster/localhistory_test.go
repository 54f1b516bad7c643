//go:build e2e && unix

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestLocalHistoryAfterACrashAHealAndARestore(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--history-keep", "1h", "--log-level", "debug")
	for _, m := range g.Members { // a new cluster may serve before its founding has ended
		m.Out.Await(t, "the data have a history")
	}
	leader := g.Leader()
	absent, healed := g.Others(leader)[0], g.Others(leader)[1]
	at := func(m *process.Member, args ...string) []string {
		return append(args, "--endpoints", m.URL(), "--command-timeout", testtime.Patience.String())
	}
	run(t, at(leader, "put", "k", "old")...)
	backup := filepath.Join(t.TempDir(), "backup")
	run(t, at(leader, "ctl", "snapshot", "save", backup)...)
	g.Agree()
	absent.Kill()
	run(t, at(leader, "del", "k")...)
	run(t, at(leader, "compaction", "--physical", "3")...)
	absent.Start()
	undo := []string{"undo", "k", "--at", "rev:2"}
	for _, m := range g.Members {
		require.Contains(t, run(t, at(m, undo...)...), "1 key to bring back")
	}
	require.Regexp(t, "\n- +3 .* deleted k", run(t, at(absent, "history", "k")...), "it was down")
	testtime.Until(t, "the revision", func() bool {
		// a member notes its revision each second
		out, _ := exec.Command(process.Binary,
			at(leader, "undo", "k", "--at", "0s")...).CombinedOutput()
		return strings.Contains(string(out), "the cluster had rev:3")
	})

	run(t, at(healed, "member", "heal")...)
	require.Contains(t, refused(t, at(healed, undo...)...), "a heal has replaced its data")
	require.Contains(t, run(t, at(absent, at(healed, undo...)...)...), "1 key to bring back")

	// The restored cluster has another revision 3, and finds the files of the old one.
	leader.Stop()
	restored := process.NewMember(t, "restored", "--history-keep", "1h")
	run(t, "utl", "snapshot", "restore", backup, "--data-dir", restored.Dir,
		"--name", restored.Name,
		"--initial-cluster", fmt.Sprint(restored.Name, "=", restored.PeerURL()),
		"--initial-advertise-peer-urls", restored.PeerURL())
	require.NoError(t, os.CopyFS(filepath.Join(restored.Dir, "member/history"),
		os.DirFS(filepath.Join(leader.Dir, "member/history"))))
	restored.Start()
	run(t, at(restored, "put", "k", "new")...)
	run(t, at(restored, "compaction", "--physical", "3")...)
	history := run(t, at(restored, "history", "k", "--values")...)
	require.Contains(t, history, "k = new")
	require.NotContains(t, history, "deleted")
}
