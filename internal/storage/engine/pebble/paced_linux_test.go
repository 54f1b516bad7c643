package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A write is smaller than a piece at the full debt. So it waits only if its work has no debt.
func TestFlushesAndMergesAreEachPacedByTheirOwnDebt(t *testing.T) {
	flushes := &debtLedger{memTable: 1, unflushed: memTables}
	merges := &debtLedger{memTable: 1, unmerged: 2 * tableWrite}
	for name, c := range map[string]struct {
		behind *debtLedger
		work   vfs.WriteCategory
		waits  bool
	}{
		"a flush that is behind":    {flushes, flushCategory, false},
		"a merge beside that flush": {flushes, vfs.Unspecified, true},
		"a merge that is behind":    {merges, vfs.Unspecified, false},
		"a flush beside that merge": {merges, flushCategory, true},
	} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			q, release := diskqueue.ForLog(dir)
			defer release()
			q.BeginLogSync()
			require.NoError(t, q.Do(0, func() error { // the queue rests after it
				time.Sleep(500 * time.Millisecond)
				return nil
			}))
			f, err := pacedFS{vfs.OS(), c.behind}.Create(dir+"/1.sst", c.work)
			require.NoError(t, err)
			began := time.Now()
			_, err = f.Write(make([]byte, tableWrite))
			require.NoError(t, err)
			require.Equal(t, c.waits, time.Now().After(began), name)
			require.NoError(t, f.Close())
		})
	}
}
