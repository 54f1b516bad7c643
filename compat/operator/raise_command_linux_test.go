package operator

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestThePreviousReleaseComesBackAfterARaise(t *testing.T) {
	t.Parallel()
	previous, source := previousRelease(t), process.StartSingle(t)
	backup := filepath.Join(t.TempDir(), "backup.db")
	run(t, process.Binary, "ctl", "snapshot", "save", backup, "--endpoints", source.URL())
	seen := int64(1000)
	grows := func(m *process.Member, by int64) {
		t.Helper()
		put, err := m.Connect().Put(testtime.Context(t), "key", "value")
		require.NoError(t, err)
		require.Greater(t, put.Header.Revision, seen+by)
		seen = put.Header.Revision
	}

	g := &process.Group{T: t,
		Members: []*process.Member{process.NewMember(t, "a"), process.NewMember(t, "b")}}
	a, b := g.Members[0], g.Members[1]
	for _, m := range g.Members {
		require.NoError(t, os.RemoveAll(m.Dir))
		m.Program = previous // a cluster that today's release restores has no way back
		run(t, previous, "restore", backup, "--data-dir", m.Dir, "--name", m.Name,
			"--initial-cluster", g.Initial(), "--initial-advertise-peer-urls", m.PeerURL())
	}
	g.Start()
	grows(a, 0)
	for _, program := range []string{"", previous, ""} {
		for _, m := range g.Members {
			m.Stop()
			m.Program = program
			m.Start()
			grows(m, 0)
		}
	}

	b.Kill()
	until(t, "a recovery", func(context.Context) error {
		return exec.Command(process.Binary, "recover", "--yes", "--name", a.Name,
			"--data-dir", a.Dir, "--initial-advertise-peer-urls", a.PeerURL()).Run()
	})
	grows(a, 1000)

	// It joins while the survivor still has the log from before the recovery.
	require.NoError(t, os.RemoveAll(b.Dir))
	run(t, process.Binary, "member", "add", b.Name, "--peer-urls", b.PeerURL(),
		"--endpoints", a.URL())
	b.Program = previous
	b.Start("--initial-cluster", g.Initial(), "--initial-cluster-state", "existing")
	grows(b, 0)
	a.Stop()
	a.Program = previous
	a.Start()
	grows(a, 0)
	g.Agree()
}
