package operator

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Until the upgrade is finished, a timeline keeps the format 1 of 0.3.0.
func TestATimelineOfFormat1GoesOn(t *testing.T) {
	t.Parallel()
	old, store := released(t, level2Release), t.TempDir()
	m := process.NewMember(t, "m", "--archive", store, "--archive-key-file", "none")
	run := func(program string, args ...string) string {
		out, err := exec.Command(program, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	for i, program := range []string{old, old, process.Binary, process.Binary} {
		m.Program = program
		if program == old {
			m.Start()
		} else {
			m.Start("--history-keep", "1h")
		}
		testtime.Until(t, "a base in the archive", func() bool {
			bases, _ := filepath.Glob(store + "/*/base/*/done")
			return len(bases) > 0
		})
		run(program, "put", "k", fmt.Sprint(i), "--endpoints", m.URL())
		m.Stop()
		for _, reader := range []string{old, process.Binary} {
			require.Contains(t, run(reader, "archive", "verify", store), fmt.Sprint("(rev:", i+2))
		}
	}
	m.Start("--history-keep", "1h")
	run(process.Binary, "upgrade", "finish", "--endpoints", m.URL())
	require.Contains(t, run(process.Binary, "undo", "k", "--at", "rev:2", "--changed", "--yes",
		"--archive", store, "--endpoints", m.URL()), "Done: 1 key")
	run(process.Binary, "compaction", "--physical", "6", "--endpoints", m.URL())
	require.Contains(t, run(process.Binary, "undo", "k", "--at", "rev:5", "--changed",
		"--endpoints", m.URL()), "1 key to reset")
	m.Stop()
	timelines, err := filepath.Glob(store + "/*Z-*")
	require.NoError(t, err)
	require.Len(t, timelines, 1)
	require.Contains(t, run(process.Binary, "archive", "verify", store), "(rev:6")
	out, _ := exec.Command(old, "archive", "verify", store).CombinedOutput()
	require.Contains(t, string(out), "use a newer cairn")
}
