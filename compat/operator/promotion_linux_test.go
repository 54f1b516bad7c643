package operator

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// archivedGroup starts three members of a program, and waits for the first base of their archive.
func archivedGroup(t *testing.T, program string) (g *process.Group, store string) {
	g, store = &process.Group{T: t}, t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name, "--archive", store, "--archive-key-file", "none")
		m.Program = program
		g.Members = append(g.Members, m)
	}
	g.Start()
	betweenElections(t, 0, "put", "k", "kept", "--endpoints", g.Members[0].URL())
	testtime.Until(t, "a base in the archive", func() bool {
		bases, _ := filepath.Glob(store + "/*/base/*/done")
		return len(bases) > 0
	})
	return g, store
}

// The upgraded member asks the others about a promotion, and 0.5.0 knows nothing of that question.
func TestAnUpgradeNeedsNoArchive(t *testing.T) {
	t.Parallel()
	g, _ := archivedGroup(t, released(t, "0.5.0"))
	unreadable := filepath.Join(t.TempDir(), "loop")
	require.NoError(t, os.Symlink(unreadable, unreadable)) // also root cannot read a loop
	for _, m := range g.Members {
		m.Stop()
		m.Program = ""
		m.Start("--archive", unreadable)
		require.Contains(t, betweenElections(t, 0, "get", "k", "--endpoints", m.URL()), "kept")
	}
}

// A member that waits sends fields that 0.5.0 does not know. It must store nothing of that kind.
func TestAWaitForAPromotionKeepsTheRollback(t *testing.T) {
	t.Parallel()
	previous := released(t, "0.5.0")
	g, store := archivedGroup(t, previous)
	for _, m := range g.Members {
		m.Kill()
	}
	run(t, previous, "archive", "promote", "--force", "--archive", store,
		"--archive-key-file", "none")
	for _, m := range g.Members {
		m.Program = ""
		m.Launch()
	}
	for _, m := range g.Members {
		awaitReport(t, m, "doctor", "members of this cluster wait after their start")
		out, _ := exec.Command(previous, "doctor", "--endpoints", m.URL()).CombinedOutput()
		require.Contains(t, string(out), m.URL()+": "+m.Name+" (")
	}
	for _, m := range g.Members {
		m.Stop()
		m.Program = previous
		m.Start()
		require.Contains(t, betweenElections(t, 0, "get", "k", "--endpoints", m.URL()), "kept")
	}
}
