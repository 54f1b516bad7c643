//go:build e2e

package release

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// The log has requests with marks, and the database has their records. The release before them
// replays the one, and leaves the other alone.
func TestAMemberWithMarksRollsBack(t *testing.T) {
	t.Parallel()
	old, dir := must(Build("0.11.0"))(t), t.TempDir()
	m := process.NewMember(t, "m")
	run := func(program string, args ...string) string {
		return string(must(output(dir, program, append(args, "--endpoints", m.URL())...))(t))
	}
	load := func(prefix string) { // in three requests
		var lines strings.Builder
		for i := range 300 {
			fmt.Fprintf(&lines, `{"key":"%s%d","value":"v"}`+"\n", prefix, i)
		}
		require.NoError(t, os.WriteFile(dir+"/keys.jsonl", []byte(lines.String()), 0o600))
		run(process.Binary, "load", dir+"/keys.jsonl", "--partial", "--encoding", "text")
	}
	keys := func() int {
		return len(strings.Fields(run(process.Binary, "get", "", "--prefix", "--keys-only")))
	}

	m.Program = old // the upgrade is not finished
	m.Start()
	m.Stop()
	m.Program = process.Binary
	m.Start()
	load("a/") // revisions 2 to 4
	m.Stop()
	m.Start()
	load("b/") // 5 to 7, of which the database may know nothing
	m.Kill()

	m.Program = old
	m.Start()
	require.Equal(t, 600, keys())
	load("c/") // 8 to 10
	require.Contains(t, run(process.Binary, "undo", "c/", "--revisions", "8", "--yes"),
		"Done: 128 keys.", "without marks, a change is one revision")
	m.Stop()

	m.Program = process.Binary
	m.Start()
	require.Contains(t, run(process.Binary, "undo", "a/", "--revisions", "3", "--yes"),
		"Done: 300 keys.")
	require.Equal(t, 900-128-300, keys())
}
