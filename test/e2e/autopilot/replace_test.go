//go:build e2e && unix

package autopilot

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALostDisk(t *testing.T) {
	t.Parallel()
	f := plan(t, 3)
	audit := filepath.Join(t.TempDir(), "audit-")
	for _, m := range f.Members {
		m.Flags = append(m.Flags, "--audit-log", audit+m.Name)
	}
	first := f.Members[0]
	launch(f.Members[:2]...)
	f.logs(first, "only bootstraps a cluster when all members answer")
	f.shows(first, "it cannot ask "+f.Members[2].PeerURL())
	require.Contains(t, get(first, "/livez"), "200 OK")
	require.Contains(t, get(first, "/readyz"), "503")
	f.Members[2].Launch()
	f.begin()
	check := f.load()
	f.empty(first)
	first.Launch()
	f.awaitVoters(f.Members...)
	require.NoFileExists(t, filepath.Join(first.Dir, "joining"))
	check()
	f.shows(first, "The cluster tolerates 1 failure.")
	f.await("autopilot-remove", func() (all string) {
		for _, m := range f.Members {
			text, _ := os.ReadFile(audit + m.Name)
			all += string(text)
		}
		return all
	})
}

func TestGrowAndShrink(t *testing.T) {
	heavy(t)
	f := found(t, 1)
	first, added := f.Members[0], f.extend(4)
	check := f.load()
	launch(added...)
	f.awaitVoters(f.Members...)
	f.shows(first, "tolerates 2 failures")
	findings, _ := f.run(first, "doctor"+patient) // a busy machine has severe ones
	require.Contains(t, findings, "could bootstrap a second cluster")

	f.empty(first) // its list has only itself
	first.Launch()
	f.awaitVoters(f.Members...)
	f.hasFirstKey(first)

	added[3].Kill()
	for keep, why := range map[string]string{"m1,m2,m5": "m5 is to stay", "m1,m9": "--keep m9"} {
		out, err := f.run(first, "member shrink --keep "+keep+patient)
		require.Error(t, err)
		require.Contains(t, out, why)
		require.NotContains(t, out, "removed")
	}
	f.must(added[2], "member shrink --keep m1,m2,m3")
	require.NotContains(t, f.must(first, "member shrink --keep m1,m2,m3"), "removed")
	f.awaitVoters(f.Members[:3]...)
	check()
}
