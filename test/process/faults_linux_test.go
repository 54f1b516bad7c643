//go:build e2e

package process

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFaultOfSyncsMustReachEachProcess(t *testing.T) {
	dir := t.TempDir()
	failingStrace := []byte("#!/bin/sh\nexit 1\n")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "strace"), failingStrace, 0o700))
	ended, running := launchSleeper(t), launchSleeper(t)
	ended.Kill()
	t.Setenv("PATH", dir)

	_, err := ChangeSyncs("error=EIO", ended.Pid(), running.Pid())
	require.ErrorContains(t, err, "strace does not attach")
}
