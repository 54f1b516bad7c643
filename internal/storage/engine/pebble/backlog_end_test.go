package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Compactions wait for the end of a backlog. It must come also if commits are faster than pebble.
func TestBacklogEndsUnderLoad(t *testing.T) {
	e, err := Open(vfs.OS(), t.TempDir(), Options{})
	require.NoError(t, err)
	defer e.Close()
	large, plain := e.NewBatch().(*batch), e.NewBatch().(*batch)
	large.SetAll(engine.Key, func(yield func(k, v []byte) bool) { yield([]byte("a"), nil) })
	plain.Set(engine.Key, []byte("b"), make([]byte, 1<<20))
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Second) // applyAll ends
		var l backlog
		l.changed.L = &l.mu
		taken, _, _ := l.add(large)
		go l.applyAll(func(*batch) error {
			time.Sleep(time.Millisecond)
			return nil
		})
		for n := 0; taken; n++ {
			require.Less(t, n, 200)
			began := time.Now()
			taken, _, _ = l.add(plain)
			require.LessOrEqual(t, time.Since(began), 3*time.Millisecond)
		}
	})
}
