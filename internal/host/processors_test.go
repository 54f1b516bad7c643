package host

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (e rigEngine) Record(key []byte) ([]byte, bool, error) {
	if f := e.r.onRecord.Load(); f != nil {
		(*f)()
	}
	return e.Engine.Record(key)
}

func TestTheMemoryLimitBoundsTheReadsOfHistory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(65))
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a")
		r.memory, r.maxRequest = 512<<20, 4<<20
		r.start()
		defer func() { require.NoError(t, r.h.Stop()) }()
		r.awaitReady()
		require.NoError(t, r.put("k", "old"))
		require.NoError(t, r.put("k", "new"))

		var reads, served atomic.Int64
		disk := make(chan struct{})
		r.onRecord.Store(new(func() {
			reads.Add(1)
			<-disk
		}))
		const watchers = 100
		for range watchers {
			s := r.h.Hub().NewStream(watch.Config{Term: func() uint64 { return 1 },
				Send: func(*wire.Frame) error { return nil }})
			s.Create(watch.Create{Range: wire.One("k"), StartRevision: 1})
			go func() {
				_, err := s.Round()
				assert.NoError(t, err)
				served.Add(1)
			}()
		}
		synctest.Wait()
		assert.EqualValues(t, 8, reads.Load())
		close(disk)
		synctest.Wait()
		require.EqualValues(t, watchers, served.Load())
	})
}
