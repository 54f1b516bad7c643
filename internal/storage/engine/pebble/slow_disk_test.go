package pebble

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// Each of these calls holds a lock of the engine while Pebble syncs its manifest. If the second
// caller waited for a sync.Mutex, virtual time would stand still, and this test would not end.
func TestTwoCallersThatWaitForTheDiskLetVirtualTimeGoOn(t *testing.T) {
	const slowSync = time.Minute
	for name, call := range map[string]func(*Engine) error{
		"size": func(e *Engine) error {
			e.size.stale.Store(true)
			e.Size()
			return nil
		},
		"flush": (*Engine).Flush,
		"merge": func(e *Engine) error {
			e.merges.mu.Lock()
			e.merges.refused = true
			e.merges.mu.Unlock()
			e.merges.offerPermits()
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfstest.NewFaults(vfstest.NewMemory(), 0)
				e, err := Open(disk, "db", Options{})
				require.NoError(t, err)
				b := e.NewBatch()
				b.Set(engine.Meta, []byte("a"), nil)
				require.NoError(t, e.Commit(b))
				disk.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "MANIFEST", Delay: slowSync})

				began := time.Now()
				var callers sync.WaitGroup
				callers.Go(func() { assert.NoError(t, e.Flush()) })
				for range 2 {
					synctest.Wait()
					callers.Go(func() {
						assert.NoError(t, call(e))
						assert.GreaterOrEqual(t, time.Since(began), slowSync, "it has not waited")
					})
				}
				callers.Wait()
				require.NoError(t, e.Close())
			})
		})
	}
}
