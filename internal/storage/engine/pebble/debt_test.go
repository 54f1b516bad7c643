package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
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
