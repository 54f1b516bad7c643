//go:build e2e && unix

package autopilot

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/notes"
	"github.com/cairn-kv/cairn/test/release"
)

func TestARecoveryBesideThePreviousReleaseAndBack(t *testing.T) {
	heavy(t)
	old, err := release.Build(release.Previous)
	require.NoError(t, err)
	f := plan(t, 3)
	for _, m := range f.Members {
		m.Program = old
		m.Launch()
	}
	f.begin()
	a, b, survivor := f.Members[0], f.Members[1], f.Members[2]
	f.hasFirstKey(survivor)
	id := cluster.ID(f.Status(survivor).Header.ClusterId)

	survivor.Stop()
	f.empty(a)
	f.empty(b)
	survivor.Program = ""
	survivor.Launch()
	for command, text := range map[string]string{"status": "no leader", "doctor": "cairn recover"} {
		f.await(text, func() string {
			out, _ := f.runProgram(old, survivor, command)
			return out
		})
	}
	out, err := exec.Command(old, slices.Concat([]string{"recover", "--yes",
		"--initial-advertise-peer-urls", survivor.PeerURL()}, survivor.Flags)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	launch(a, b)
	f.awaitVoters(f.Members...)

	survivor.Stop()
	dir := datadir.Dir{Path: survivor.Dir}
	dropped, err := dir.Dropped()
	require.NoError(t, err)
	require.Contains(t, dropped, survivor.PeerURL())
	require.NoError(t, dir.SaveNotes(id, notes.Notes{ReachedIndexLimit: 64 << 20, CheckedAt: 1}))
	survivor.Program = old
	survivor.Start()
	f.hasFirstKey(survivor)
	require.NotContains(t, survivor.Out.String(), "damaged")

	f.empty(a)
	a.Program = ""
	a.Launch()
	f.awaitVoters(f.Members...)
	f.Agree()
}
