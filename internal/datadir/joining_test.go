package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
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
	require.True(t, d.now().Empty())
	require.NoError(t, d.refusal(layout.RestoreOnly))
	require.NoError(t, os.Mkdir(d.now().Staging.Path, 0o700))
	require.False(t, d.now().Empty(), "an interrupted restore")
}

// A member that waits for data advises a restore.
func TestARestoreAcceptsWhatAWaitingMemberLeaves(t *testing.T) {
	fs, _ := withBackup(t)
	d := Dir{FS: fs, Path: "/data"}
	cert := filepath.Join(d.Certificates("peer"), "cert.pem")
	require.NoError(t, MakeDir(fs, filepath.Dir(cert)))
	require.NoError(t, vfs.WriteFile(fs, cert, nil))
	require.NoError(t, d.SaveJoining(1))
	_, err := takeOver(t, d, smallLog) // an earlier start has ended before it made the log
	require.NoError(t, err)
	require.True(t, d.now().Empty())

	_, err = d.Restore(t.Context(), restoration(newMembers("a")...))
	require.NoError(t, err)
	require.Equal(t, 30, running(t, d).KV.Keys())
	require.True(t, exists(fs, cert))
}
