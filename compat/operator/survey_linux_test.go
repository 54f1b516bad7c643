package operator

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// The command of today recovers a member of the previous release, and that release opens the files
// of a member that has stored its removal.
func TestAStoredRemovalKeepsTheRollback(t *testing.T) {
	t.Parallel()
	previous := previousRelease(t)
	survivor, removed := process.NewMember(t, "a"), process.NewMember(t, "b")
	survivor.Program = previous
	g := &process.Group{T: t, Members: []*process.Member{survivor, removed}}
	g.Start()
	run(t, process.Binary, "put", "k", "kept", "--endpoints", removed.URL())
	removed.Stop()
	until(t, "the recovery", func(context.Context) error {
		out, err := exec.Command(process.Binary, "recover", "--yes", "--data-dir", survivor.Dir,
			"--initial-advertise-peer-urls", survivor.PeerURL()).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	require.Contains(t, removed.Refusal(), "may be the only copy")
	survivor.Kill()
	require.Contains(t, removed.Refusal(), "permanently removed")

	removed.Program = previous
	removed.Start("--force-new-cluster")
	removed.Stop()
	marker := filepath.Join(removed.Dir, "member", "removed")
	removed.Program = ""
	removed.Start()
	require.Contains(t, report(removed, "get", "k"), "kept")
	require.NoFileExists(t, marker)
}
