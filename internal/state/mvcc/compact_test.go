package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestShortCompactionsDoNotWalkTheIndex checks that a few changes in a large store are found
// through their records.
func TestShortCompactionsDoNotWalkTheIndex(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	b := eng.NewBatch()
	for i := range 2000 {
		s.Put(b, fmt.Append(nil, i), nil, 0)
	}
	s.End()
	require.NoError(t, s.Compact(b, s.Rev()))
	require.NoError(t, eng.Commit(b))
	step := func() (done bool) {
		b := eng.NewBatch()
		_, done, err := s.Step(b, 10)
		require.NoError(t, err)
		require.NoError(t, eng.Commit(b))
		return done
	}
	for first := true; !step(); first = false {
		if first {
			require.True(t, s.physical[0].byKey, "everything is new")
		}
	}
	b = eng.NewBatch()
	for range 3 {
		s.Put(b, []byte("7"), []byte("new"), 0)
		s.End()
	}
	require.NoError(t, s.Compact(b, s.Rev()))
	require.NoError(t, eng.Commit(b))
	b = eng.NewBatch()
	_, done, err := s.Step(b, 1)
	require.NoError(t, err)
	require.False(t, done)
	require.False(t, s.physical[0].byKey, "three records are new")
}

// Where a compaction was cut short, some records are gone, and a hash of what is left says nothing.
func TestCompactionIsResumed(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	commit := func(f func(b engine.Batch)) {
		b := eng.NewBatch()
		f(b)
		require.NoError(t, eng.Commit(b))
	}
	commit(func(b engine.Batch) {
		for i := range 100 {
			s.Put(b, fmt.Append(nil, i%10), []byte("v"), 0)
			s.End()
		}
		require.NoError(t, s.Compact(b, s.Rev()))
	})
	require.False(t, s.Resumed())
	commit(func(b engine.Batch) {
		_, done, err := s.Step(b, 1)
		require.NoError(t, err)
		require.False(t, done)
	})
	s, err = Open(eng, nil)
	require.NoError(t, err)
	require.True(t, s.Resumed())
	for done := false; !done; {
		commit(func(b engine.Batch) {
			_, done, err = s.Step(b, 100)
			require.NoError(t, err)
		})
	}
	require.False(t, s.Resumed())
}

// A key can have millions of revisions. A start between two steps must not bring one of them back.
func TestALongHistoryIsRemovedInSteps(t *testing.T) {
	for _, revisions := range []int{199, 200, 201} {
		c := newCounted(t, Options{})
		for range revisions {
			c.put(0, 2)
		}
		c.commit(func(b engine.Batch) { c.store.Delete(b, wire.One(string(keyOf(0)))) })
		c.put(1, 2)
		c.commit(func(b engine.Batch) { require.NoError(t, c.store.Compact(b, c.store.Rev())) })
		for step, done := 0, false; !done; step++ {
			c.commit(func(b engine.Batch) {
				removed, last, err := c.store.Step(b, 5)
				require.NoError(t, err)
				require.LessOrEqual(t, removed, 5*dropsPerKey)
				done = last
			})
			if step%3 == 0 {
				c.open()
			}
			require.Equal(t, 1, c.store.View().Keys())
		}
		c.open()
		require.EqualValues(t, 1, c.store.stored)
	}
}

func TestAStepReadsFewLargeRecords(t *testing.T) {
	c := newCounted(t, Options{})
	for n := range 50 {
		c.commit(func(b engine.Batch) { c.store.Put(b, keyOf(n), make([]byte, 100<<10), 0) })
	}
	keys, more, err := c.store.changedKeys(&compaction{to: c.store.Rev()}, 250)
	require.NoError(t, err)
	require.True(t, more)
	require.Len(t, keys, 3)
}
