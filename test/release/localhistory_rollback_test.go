//go:build e2e

package release

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// The files of the local history have "endings", and the lines of the audit log "deleted".
func TestAMemberWithALocalHistoryRollsBack(t *testing.T) {
	t.Parallel()
	old, dir := must(Build(Previous))(t), t.TempDir()
	m := process.NewMember(t, "m", "--history-keep=1h", "--audit-log", dir+"/audit.log",
		"--log-level=debug")
	m.Program = old // a cluster that today's program founds has a newer format
	m.Start()
	m.Out.Await(t, "the data have a history")
	m.Stop()
	var history string
	for i, program := range []string{process.Binary, old, process.Binary} {
		m.Program = program
		m.Start()
		run := func(args ...string) string {
			return string(must(output(dir, program, append(args, "--endpoints", m.URL())...))(t))
		}
		key, lease := fmt.Sprint("k", i), strings.Fields(run("lease", "grant", "600"))[1]
		run("put", key, "v", "--lease", lease)
		run("lease", "revoke", lease)
		run("compaction", "--physical", fmt.Sprint(3+2*i))
		history = run("history", "k", "--prefix")
		require.Len(t, regexp.MustCompile(` k\d`).FindAllString(history, -1), 2*(i+1), history)
		m.Stop()
	}
	for _, row := range []string{"revoked k0", "revoked k1", "revoked k2"} {
		require.Contains(t, history, row)
	}
}
