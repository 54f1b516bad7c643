package cairnctl

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAListOfKeysErasesNoValues(t *testing.T) {
	m := startMember(t)
	m.put(0, "a", "1")
	keys := m.ok("get a --keys-only -w json")
	_, stderr := m.run(1, keys, "load - --overwrite")
	require.Contains(t, stderr, "--keys-only")
	require.Equal(t, map[string]string{"a": "1"}, m.all())
	_, stderr = m.run(0, keys, "load -")
	require.Contains(t, stderr, "--keys-only")
	m.run(0, dumpOf("a", ""), "load - --overwrite")
	require.Equal(t, map[string]string{"a": ""}, m.all())
}
