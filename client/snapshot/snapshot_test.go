package snapshot

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRunsThatBeginTogetherKeepTheirFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	var runs sync.WaitGroup
	for range 8 {
		runs.Go(func() {
			for range 200 {
				removeAbandoned(path)
				f, release, err := createPart(path)
				if !assert.NoError(t, err) {
					return
				}
				removeAbandoned(path)
				assert.NoError(t, f.Close())
				assert.NoError(t, os.Remove(f.Name()))
				release()
			}
		})
	}
	runs.Wait()
}

// test/e2e/platforms also runs this test under Wine 8, which cannot remove a t.TempDir.
func TestAFileHasOneHolder(t *testing.T) {
	f, err := os.CreateTemp("", "part")
	require.NoError(t, err)
	defer func() { _ = os.Remove(f.Name()) }()
	require.NoError(t, f.Close())

	release, ok := hold(f.Name(), true)
	require.True(t, ok)
	releaseSecond, ok := hold(f.Name(), false)
	releaseSecond()
	release()
	require.False(t, ok, "a second run took the file")

	release, ok = hold(f.Name(), false)
	release()
	require.True(t, ok, "the file is abandoned")
}
