package pebble

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
)

// behind is a database that always has another merge.
type behind struct {
	pebble.DBForCompaction
	wanted atomic.Int64
	begun  atomic.Int64
}

func (db *behind) GetAllowedWithoutPermission() int { return int(db.wanted.Load()) }

func (db *behind) Schedule(pebble.CompactionGrantHandle) bool {
	db.begun.Add(1)
	return true
}

func TestPermitsFollowTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := scheduler{dbMu: slowlock.New()}
		var db behind
		db.wanted.Store(1)
		s.Register(1, &db)
		s.TrySchedule()
		s.start()
		require.EqualValues(t, 1, db.begun.Load())
		db.wanted.Store(3)
		s.UpdateGetAllowedWithoutPermission()
		synctest.Wait()
		require.EqualValues(t, 3, db.begun.Load(), "two more begin while the first one runs")
		db.wanted.Store(1)
		s.Done()
		s.Done()
		require.EqualValues(t, 3, db.begun.Load(), "one still runs")
		s.Done()
		require.EqualValues(t, 4, db.begun.Load())
	})
}
