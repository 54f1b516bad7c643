package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

type slowClose struct{ vfs.File }

func (f slowClose) Close() error {
	time.Sleep(time.Second)
	return f.File.Close()
}

// After a failure, Pebble closes some files while the engine closes all.
func TestCloseAllWaitsForAFileThatPebbleCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &openFiles{FS: vfstest.NewMemory()}
		plain, err := files.FS.Create("/MANIFEST", "")
		require.NoError(t, err)
		f, err := files.add(slowClose{plain}, nil)
		require.NoError(t, err)
		closed := make(chan error, 1)
		go func() { closed <- f.Close() }()
		synctest.Wait()

		files.closeAll()
		assert.NoError(t, files.Remove("/MANIFEST"))
		require.NoError(t, <-closed)
	})
}
