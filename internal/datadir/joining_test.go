package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheMemoryOfAJoiner(t *testing.T) {
	const version1 = "cairn joining 1 b3ba25ad\n" + `{"claim":5}`
	d, memory := Dir{Path: t.TempDir()}, map[string]int{}
	file := filepath.Join(d.Path, joiningFile)
	for n := range len(version1) + 1 {
		require.NoError(t, os.WriteFile(file, []byte(version1[:n]), 0o600))
		require.Equal(t, n < len(version1), d.ReadJoining(&memory) != nil)
	}
	require.NoError(t, d.EndJoining())
	require.NoError(t, d.SaveJoining(memory))
	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, version1, string(saved))
	require.True(t, d.Empty())
	require.NoError(t, d.checkVacant())
	require.NoError(t, os.Mkdir(d.unfinished(), 0o700))
	require.False(t, d.Empty(), "an interrupted restore")
}
