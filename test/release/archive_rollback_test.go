//go:build e2e

package release

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The previous release founds the cluster: a new one has the present level, and no way back.
func TestAMemberWithAnArchiveRollsBack(t *testing.T) {
	t.Parallel()
	old, dir := must(Build(Previous))(t), t.TempDir()
	flags := []string{"--archive", filepath.Join(dir, "archive"), "--archive-key-file", "none"}
	m := process.NewMember(t, "m", append(flags, "--archive-every=100ms")...)
	for i, program := range []string{old, process.Binary, old, process.Binary} {
		m.Program = program
		m.Start()
		must(output(dir, program, "put", "k", "v", "--endpoints", m.URL()))(t)
		testtime.Until(t, "a base", func() bool {
			return len(must(filepath.Glob(filepath.Join(dir, "archive/*/base/*/done")))(t)) > 0
		})
		m.Stop()

		out := string(must(output(dir, old, append([]string{"archive", "verify"}, flags...)...))(t))
		require.Equal(t, 1, strings.Count(out, "timeline "), out)
		require.Contains(t, out, []string{"rev:2,", "rev:3,", "rev:4,", "rev:5,"}[i])
		if program != old {
			journal := must(os.ReadFile(filepath.Join(m.Dir, "member/archive.jsonl")))(t)
			require.Contains(t, string(journal), `"seen":`)
		}
	}
}
