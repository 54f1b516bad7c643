package pebble

import (
	"context"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/test/testtime"
)

// openWithMergeDue opens a database with many overlapping tables, as a crash under load leaves it.
func openWithMergeDue(t *testing.T) *Engine {
	fs := vfstest.NewMemory()
	opts := pebbleOptions(fs, Options{}.withDefaults(), nil)
	opts.DisableAutomaticCompactions = true
	db, err := pebble.Open("/db", opts)
	require.NoError(t, err)
	for range opts.L0CompactionThreshold {
		require.NoError(t, db.Set([]byte{byte(engine.Meta), 'a'}, nil, pebble.NoSync))
		require.NoError(t, db.Flush())
	}
	require.NoError(t, db.Close())
	e, err := Open(fs, "/db", Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e
}

func TestMergesWaitForTheFirstChange(t *testing.T) {
	for name, change := range map[string]func(*Engine) error{
		"commit": func(e *Engine) error {
			b := e.NewBatch()
			b.Set(engine.Meta, []byte("b"), nil)
			return e.Commit(b)
		},
		"import": func(e *Engine) error {
			return e.Import(engine.Key, func(add func(key, value []byte) error) error {
				return add([]byte("b"), nil)
			})
		},
		"defragment": func(e *Engine) error { return e.Defragment(t.Context()) },
		"only close": nil,
	} {
		t.Run(name, func(t *testing.T) {
			e := openWithMergeDue(t)
			merged := func() bool { return e.db.Metrics().Compact.Count > 0 }
			_, found, err := e.Get(engine.Meta, []byte("a"))
			require.NoError(t, err)
			require.True(t, found)
			testtime.Until(t, "pebble to ask for a merge", func() bool {
				e.merges.mu.Lock()
				defer e.merges.mu.Unlock()
				return e.merges.refused
			})
			require.Zero(t, e.db.Metrics().Compact.NumInProgress)
			require.False(t, merged())
			if change != nil {
				require.NoError(t, change(e))
				testtime.Until(t, "the merge", merged)
			}
		})
	}
}

func TestACancelledMergeIsForgotten(t *testing.T) {
	e, err := Open(vfstest.NewMemory(), "/db", Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	require.NoError(t, e.db.Set([]byte{byte(engine.Meta), 'a'}, nil, pebble.NoSync))
	require.NoError(t, e.db.Flush())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, e.db.Compact(ctx, allKeys.lo, allKeys.hi, false), context.Canceled)
	require.NoError(t, e.Defragment(t.Context()))
}

// lateMerge is a database that finds a merge just after it has declined the permit.
type lateMerge struct {
	pebble.DBForCompaction
	scheduler *scheduler
	offers    int // calls of Schedule
}

func (*lateMerge) GetAllowedWithoutPermission() int { return 1 }

func (db *lateMerge) Schedule(pebble.CompactionGrantHandle) bool {
	if db.offers++; db.offers == 1 {
		db.scheduler.TrySchedule()
	}
	return db.offers == 2
}

func TestARefusedMergeGetsThePermit(t *testing.T) {
	s := scheduler{dbMu: slowlock.New()}
	granted := func() bool {
		ok, _ := s.TrySchedule()
		return ok
	}
	db := &lateMerge{scheduler: &s}
	s.Register(1, db)
	require.False(t, granted(), "nothing has changed")
	s.start()
	require.Equal(t, 2, db.offers)
	require.False(t, granted(), "a merge runs")
	s.Done()
	require.True(t, granted())
	s.Unregister()
	s.Done()
	require.False(t, granted(), "the database is closed")
}
