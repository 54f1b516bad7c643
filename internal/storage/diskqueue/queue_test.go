package diskqueue

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPiecesTakeTurnsAndRestBesideABusyLog(t *testing.T) {
	const work = 32 * time.Millisecond
	for name, c := range map[string]struct {
		silent time.Duration // of the log
		debt   Debt
		piece  int64
		took   time.Duration // of three pieces
	}{
		"no debt":     {0, -1, MinPiece, 5 * work},
		"full debt":   {0, 2, 32 * MinPiece, 3*work + 2*work/32},
		"an idle log": {patience, 0, 4 * MinPiece, work},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue()
			q.LogSynced()
			time.Sleep(c.silent)
			require.Equal(t, c.piece, q.Piece(c.debt), name)
			began := time.Now()
			var jobs sync.WaitGroup
			for range 3 {
				jobs.Go(func() { _ = q.Do(c.debt, sleeping(work)) })
			}
			jobs.Wait()
			require.Equal(t, c.took, time.Since(began), name)
		})
	}
}

func sleeping(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}

func TestAPieceThatHangsStopsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		wait := func() time.Duration {
			q.LogSynced()
			began := time.Now()
			require.NoError(t, q.Do(0, sleeping(0)))
			return time.Since(began)
		}
		q.LogSynced()
		var hung sync.WaitGroup
		hung.Go(func() { _ = q.Do(0, sleeping(time.Hour)) })
		synctest.Wait()
		require.Equal(t, patience, wait())
		hung.Wait()
		require.Equal(t, patience, wait(), "the rest after it")
	})
}

func TestAPieceReturnsItsErrorWithOrWithoutATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, fail := newQueue(), func() error { return io.ErrShortWrite }
		require.Error(t, q.Do(0, fail), "beside an idle log")
		q.LogSynced()
		require.Error(t, q.Do(0, fail), "in its turn")
		<-q.turn
		require.Error(t, q.Do(0, fail), "beside a piece that hangs")
	})
}
