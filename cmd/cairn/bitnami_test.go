package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeepBitnamiMemberBlocksTheLogOfTheRemoval(t *testing.T) {
	keep := func(volume string) int {
		return runCommand([]string{"keep-bitnami-member", volume}, io.Discard, t.Output())
	}
	const log = "member_removal.log"
	fresh, used := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(used, log), nil, 0o600))
	for _, volume := range []string{fresh, used, used} {
		require.Zero(t, keep(volume))
		require.DirExists(t, filepath.Join(volume, log))
	}
	require.Equal(t, 1, keep(filepath.Join(fresh, "missing")))
}
