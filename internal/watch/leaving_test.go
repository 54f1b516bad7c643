package watch

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A client resumes on another member after the revision of its last progress. So a watcher that is
// behind would lose the events in between.
func TestOnlyWatchersThatAreUpToDateGetProgressBeforeAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle, behind = 1, 2
		k := newKeyspace(t)
		for range 3 * catchUpRevs {
			k.put("busy", "")
		}
		c := k.connect(Config{HidesProgress: true})
		c.gate = make(chan struct{})
		c.stream.Create(Create{ID: idle, Range: wire.One("idle")})
		synctest.Wait() // the stream waits at the gate, so one round sees both of the next calls
		c.stream.Create(Create{ID: behind, Range: wire.One("busy"), StartRevision: 1})
		require.True(t, c.stream.PrepareMove())
		close(c.gate)

		progress, lastEvent := map[int64]int64{}, int64(0)
		for lastEvent < k.store.Rev() {
			switch r := c.next(); {
			case len(r.Events) > 0:
				lastEvent = r.Events[len(r.Events)-1].Kv.ModRevision
			case !r.Created:
				progress[r.WatchId] = r.Header.Revision
			}
		}
		require.Equal(t, map[int64]int64{idle: k.store.Rev()}, progress)
	})
}

func TestAPlainWatcherGetsNoProgressBeforeAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.connect(Config{})
		c.stream.Create(Create{ID: 1, Range: wire.One("a"), Progress: true})
		require.False(t, c.stream.HasPlainWatcher())
		c.stream.Create(Create{ID: 2, Range: wire.One("a")})
		require.True(t, c.stream.HasPlainWatcher())
		c.drain()
		require.True(t, c.stream.PrepareMove())
		got := c.drain()
		require.Len(t, got, 1)
		require.EqualValues(t, 1, got[0].WatchId)
	})
}

func TestAPlainWatcherStaysIfItsNextRevisionIsCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.connect(Config{})
		c.stream.Create(Create{ID: 1, Range: wire.One("a")})
		k.put("a", "")
		c.drain()
		for _, moves := range []bool{true, false} {
			k.put("other", "")
			k.tx(func(b engine.Batch) { require.NoError(t, k.store.Compact(b, k.store.Rev())) })
			require.Equal(t, moves, c.stream.PrepareMove())
		}
	})
}
