package logging

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// synctest fails the test if a goroutine is left.
func TestARotatingFileLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := (&Rotation{}).open(filepath.Join(t.TempDir(), "log"))
		_, err := file.Write([]byte("line\n"))
		require.NoError(t, err)
		require.NoError(t, file.Close())
		require.NoError(t, file.Close())
		_, err = file.Write([]byte("late\n"))
		require.ErrorIs(t, err, os.ErrClosed)
	})
}
