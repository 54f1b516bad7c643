package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestCommitsSlowDownBeforeTheMemTablesAreFull(t *testing.T) {
	const table, commit = 16 << 20, 16 << 10
	synctest.Test(t, func(t *testing.T) {
		l, began := &debtLedger{memTable: table}, time.Now()
		l.beginFlush(table)
		require.Zero(t, l.flushDebt())
		var longest time.Duration
		for time.Since(began) < 10*time.Second { // the writer could fill ten memtables
			time.Sleep(time.Millisecond)
			before := time.Now()
			l.admit(commit, nil)
			longest = max(longest, time.Since(before))
			if l.unflushed <= 2*table {
				require.Zero(t, longest)
			}
		}
		require.Less(t, l.unflushed, int64(memTables*table))
		require.Less(t, longest, 100*time.Millisecond)
		require.Greater(t, float64(l.flushDebt()), 1.0)

		time.AfterFunc(time.Second, l.endFlush)
		began = time.Now()
		l.admit(table, nil)
		l.admit(table, nil)
		require.Equal(t, time.Second, time.Since(began), "the wait ends with the flush")
	})
}

func TestAMergeOwesWhatWasCommittedBesideIt(t *testing.T) {
	l := &debtLedger{memTable: 100}
	l.admit(800, nil)
	l.countMerges(1)
	require.Zero(t, l.mergeDebt())
	l.admit(800, nil)
	l.merged(400)
	require.InDelta(t, 0.5, float64(l.mergeDebt()), 0)
	l.countMerges(-1)
	require.Zero(t, l.mergeDebt())
}

func TestSmallCommitsPassTheFlushOfAHugeBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &debtLedger{memTable: 1 << 20}
		l.beginFlush(10 << 20)
		time.Sleep(time.Second)
		began := time.Now()
		for range 5 {
			l.admit(100, nil)
		}
		require.Zero(t, time.Since(began))
	})
}

func TestADeadEngineDelaysNoCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, died := &debtLedger{memTable: 100}, make(chan struct{})
		l.beginFlush(300)
		time.Sleep(time.Second)
		close(died)
		began := time.Now()
		l.admit(100, died)
		l.admit(100, died)
		require.Zero(t, time.Since(began))
	})
}

func TestTheLedgerFollowsPebble(t *testing.T) {
	const size = 10_000
	e, err := Open(vfstest.NewMemory(), "/db", Options{})
	require.NoError(t, err)
	commit := func() {
		b := e.NewBatch()
		b.Set(engine.Meta, []byte("key"), make([]byte, size))
		require.NoError(t, e.Commit(b))
	}
	for range 3 {
		commit()
		require.NoError(t, e.Flush())
	}
	require.NoError(t, e.Defragment(t.Context()))
	commit()
	require.NoError(t, e.Close())
	require.InEpsilon(t, 2*size, e.debts.unflushed, 0.1, "the last flush, and one commit")
	require.Nil(t, e.debts.flushEnded)
	require.Zero(t, e.debts.merges)
}
