//go:build long

package cairnctl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDumpAndLoadBeyondTheLimitsOfATxn(t *testing.T) {
	m := startMember(t)
	var pairs []string
	for i := range 256 {
		value := strings.Repeat(string([]byte{byte(i)}), i)
		if i > 0 && i <= 21 { // in the first page of a read
			value = strings.Repeat(value, planMemory/20/i)
		}
		pairs = append(pairs, string([]byte{byte(i)}), value)
	}
	file := dumpOf(pairs...)
	stdout, _ := m.run(0, file, "load -")
	require.Equal(t, "Loaded 256 keys.\n", stdout)
	rev := strings.TrimPrefix(m.put(0), "rev:")
	m.ok("del '' --prefix")
	stdout, _ = m.run(0, "", "dump '' --rev "+rev)
	require.True(t, file == stdout)
	require.Contains(t, m.ok("undo '' --yes --at rev:"+rev), "... 236 more")
	stdout, _ = m.run(0, "", "dump ''")
	require.True(t, file == stdout)

	m.tap = onOutput(func(string) { _, _ = m.Compact(t.Context(), mustRevision(m)) })
	stdout, stderr := m.run(1, "", "dump '' --rev "+rev)
	require.Contains(t, stderr, "The dump is incomplete")
	require.True(t, strings.HasSuffix(stdout, "}\n"+incompleteDump))
}
