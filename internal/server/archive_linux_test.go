package server

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A pipe without a writer blocks as a file does whose server is down.
func TestAKeyFileThatHangsEndsTheStart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "archive.key")
	require.NoError(t, syscall.Mkfifo(file, 0o600))
	_, err := readArchiveKeys(file, time.Millisecond)
	require.ErrorContains(t, err, "cannot read "+file+" within 1ms")
	require.NoError(t, os.WriteFile(file, nil, 0o600)) // ends the read
}
