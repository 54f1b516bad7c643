package pebble_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/testtime"
)

// withBacklog returns an engine with the keys a, b and z. SetAll gives b, and then waits for its
// last key.
func withBacklog(t *testing.T, last <-chan []byte) *pebble.Engine {
	e, err := pebble.Open(vfs.OS(), t.TempDir(), pebble.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	require.NoError(t, setOne(e, "a"))
	b, lastKey := e.NewBatch(), sync.OnceValue(func() []byte { return <-last })
	b.SetAll(engine.Key, func(yield func(key, value []byte) bool) {
		_ = yield([]byte("b"), nil) && yield(lastKey(), nil)
	})
	require.NoError(t, e.Commit(b))
	require.NoError(t, setOne(e, "z"))
	return e
}

func setOne(e *pebble.Engine, key string) error {
	b := e.NewBatch()
	b.Set(engine.Key, []byte(key), nil)
	return e.Commit(b)
}

func TestCommitsAndOlderKeysDoNotWaitForSetAll(t *testing.T) {
	last := make(chan []byte)
	e := withBacklog(t, last)
	_, ok, _ := e.Get(engine.Key, []byte("a"))
	go func() {
		goroutines.Await(t, "pebble.(*Engine).Get")
		last <- []byte("c")
	}()
	require.True(t, ok)
	for _, key := range []string{"b", "c", "z"} {
		_, ok, _ = e.Get(engine.Key, []byte(key))
		require.True(t, ok, key)
	}
}

// The end of a lease calls SetAll for each range of its keys.
func TestCommitDoesNotWaitForManyCallsOfSetAll(t *testing.T) {
	last := make(chan []byte)
	e := withBacklog(t, last)
	stuck := time.AfterFunc(testtime.Patience, func() { last <- []byte("c") })
	b := e.NewBatch()
	for i := range byte(64) {
		b.SetAll(engine.Key, func(yield func(key, value []byte) bool) {
			yield([]byte{'z', i}, nil)
		})
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, setOne(e, "zz"))
	require.True(t, stuck.Stop(), "the commit has waited")
	last <- []byte("c")
}

func TestViewDoesNotWaitForSetAll(t *testing.T) {
	last := make(chan []byte)
	e := withBacklog(t, last)
	require.True(t, e.HasBacklog())
	e.View().Release() // before it is ready
	v := e.View()
	defer v.Release()
	require.NoError(t, setOne(e, "later"))
	last <- []byte("c")
	var keys []string
	require.NoError(t, v.Scan(engine.Key, nil, nil, func(key, _ []byte) bool {
		keys = append(keys, string(key))
		return true
	}))
	require.Equal(t, []string{"a", "b", "c", "z"}, keys)
	require.NoError(t, e.Flush())
	require.False(t, e.HasBacklog())
}

func TestLostBatchFailsLaterCalls(t *testing.T) {
	last := make(chan []byte)
	e := withBacklog(t, last)
	early := e.View()
	last <- nil
	require.ErrorIs(t, e.Flush(), engine.ErrEmptyKey)
	require.ErrorIs(t, setOne(e, "y"), engine.ErrEmptyKey)
	_, _, err := e.Get(engine.Key, []byte("z"))
	require.ErrorIs(t, err, engine.ErrEmptyKey)
	for _, v := range []engine.View{early, e.View()} {
		_, _, err = v.Get(engine.Key, []byte("z"))
		require.ErrorIs(t, err, engine.ErrEmptyKey)
	}
	require.False(t, e.HasBacklog())
}
