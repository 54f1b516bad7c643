package pebble

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestAFlushHasTheFullDebtBeforePebbleStopsCommits(t *testing.T) {
	l := &debtLedger{memTable: 100}
	l.beginFlush(100)
	require.Zero(t, l.flushDebt())
	l.committed(200)
	require.InDelta(t, 1, float64(l.flushDebt()), 0)
}

func TestAMergeOwesWhatWasCommittedBesideIt(t *testing.T) {
	l := &debtLedger{memTable: 100}
	l.committed(800)
	l.countMerges(1)
	require.Zero(t, l.mergeDebt())
	l.committed(800)
	l.merged(400)
	require.InDelta(t, 0.5, float64(l.mergeDebt()), 0)
	l.countMerges(-1)
	require.Zero(t, l.mergeDebt())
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
	require.Zero(t, e.debts.merges)
}
