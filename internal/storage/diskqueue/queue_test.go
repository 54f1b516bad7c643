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
		share float64 // of the time in which the log waits for the disk
		debt  Debt
		piece int64
		took  time.Duration // of three pieces
	}{
		"no debt":                 {1, -1, MinPiece, 5 * work},
		"full debt":               {1, 2, 32 * MinPiece, 3*work + 2*work/32},
		"a log that needs much":   {0.7, 0, MinPiece, 5 * work},
		"a log that needs little": {0.002, 0, 8 * MinPiece, 3*work + 2*work/8},
		"an idle log":             {0, 0, 8 * MinPiece, work},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue()
			useLog(q, c.share)
			require.Equal(t, c.piece, q.Piece(c.debt), name)
			began := time.Now()
			var jobs sync.WaitGroup
			for range 3 {
				jobs.Go(func() { _ = q.Do(c.debt, sleeping(work)) })
			}
			jobs.Wait()
			require.InDelta(t, c.took, time.Since(began), float64(2*time.Millisecond), name)
		})
	}
}

// useLog makes syncs for some seconds, which take a share of the time.
func useLog(q *Queue, share float64) {
	const every = 10 * time.Millisecond
	for range 500 {
		if share > 0 {
			q.BeginLogSync()
			time.Sleep(time.Duration(share * float64(every)))
			q.EndLogSync()
		}
		time.Sleep(time.Duration((1 - share) * float64(every)))
	}
}

func TestASyncThatStillWaitsMakesPiecesSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		q.BeginLogSync()
		time.Sleep(shareMemory)
		require.EqualValues(t, MinPiece, q.Piece(0))
	})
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
			q.BeginLogSync()
			began := time.Now()
			require.NoError(t, q.Do(0, sleeping(0)))
			return time.Since(began)
		}
		useLog(q, 1)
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
		q.BeginLogSync()
		require.Error(t, q.Do(0, fail), "in its turn")
		<-q.turn
		require.Error(t, q.Do(0, fail), "beside a piece that hangs")
	})
}
