//go:build e2e

package pebble_test

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestSecondProcessIsRefused(t *testing.T) {
	if dir := os.Getenv("CAIRN_TEST_OPEN"); dir != "" { // the second process
		_, err := pebble.Open(vfs.OS(), dir, small)
		require.ErrorIs(t, err, pebble.ErrLocked)
		fmt.Println("refused")
		return
	}
	dir := t.TempDir()
	e, err := pebble.Open(vfs.OS(), dir, small)
	require.NoError(t, err)
	defer func() { _ = e.Close() }()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, "-test.run=^TestSecondProcessIsRefused$",
		"-test.v")
	cmd.Env = append(os.Environ(), "CAIRN_TEST_OPEN="+dir)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Contains(t, string(out), "refused")
}
