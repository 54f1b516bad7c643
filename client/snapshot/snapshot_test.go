package snapshot

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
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
