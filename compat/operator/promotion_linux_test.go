package operator

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// archivedGroup starts three members of a program, and waits for the first base of their archive.
func archivedGroup(t *testing.T, program string) *process.Group {
	g, store := &process.Group{T: t}, t.TempDir()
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
	return g
}

// The upgraded member asks the others about a promotion.
func TestAnUpgradeNeedsNoArchive(t *testing.T) {
	t.Parallel()
	g := archivedGroup(t, previousRelease(t))
	unreadable := filepath.Join(t.TempDir(), "loop")
	require.NoError(t, os.Symlink(unreadable, unreadable)) // also root cannot read a loop
	for _, m := range g.Members {
		m.Stop()
		m.Program = ""
		m.Start("--archive", unreadable)
		require.Contains(t, betweenElections(t, 0, "get", "k", "--endpoints", m.URL()), "kept")
	}
}
