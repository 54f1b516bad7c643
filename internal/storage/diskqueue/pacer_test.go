package diskqueue

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPacerKeepsPiecesShortAndRestsForHalfOfTheTime(t *testing.T) {
	const size = 1 << 30
	for name, disk := range map[string]struct {
		latency   time.Duration
		bandwidth float64
		longest   time.Duration // of a piece
		rate      float64       // at least
	}{
		"narrow":           {8 * time.Millisecond, 12e6, 60 * time.Millisecond, 4e6},
		"distant and wide": {50 * time.Millisecond, 200e6, 80 * time.Millisecond, 20e6},
		"quick":            {100 * time.Microsecond, 1000e6, harmlessPiece, 450e6},
	} {
		synctest.Test(t, func(t *testing.T) {
			var busy time.Duration
			var next int64
			p := NewPacer(nil)
			p.send = func(at, n int64) error {
				took := disk.latency + time.Duration(float64(n)/disk.bandwidth*float64(time.Second))
				require.Equal(t, next, at, name)
				require.LessOrEqual(t, took, disk.longest, name)
				next, busy = at+n, busy+took
				time.Sleep(took)
				return nil
			}
			began := time.Now()
			sent, err := p.WriteBack(size)
			require.NoError(t, err)
			require.Equal(t, next, sent)
			require.Greater(t, sent, int64(size-maxBoost*MinPiece))
			require.InEpsilon(t, 2*busy, time.Since(began), 0.02, name)
			require.Greater(t, float64(sent)/time.Since(began).Seconds(), disk.rate, name)
		})
	}
}

func TestAPacerRarelyGrowsIntoTheSavedBudgetOfAVolume(t *testing.T) {
	const latency, saved, bandwidth = 8 * time.Millisecond, 50 * time.Millisecond, 10e6
	synctest.Test(t, func(t *testing.T) {
		var spentUntil time.Time
		var pieces, large int
		p := NewPacer(nil)
		p.send = func(_, n int64) error {
			cost := time.Duration(float64(n) / bandwidth * float64(time.Second))
			wait := max(time.Until(spentUntil), -saved) + cost
			spentUntil = time.Now().Add(wait)
			pieces++
			if cost > saved {
				large++
			}
			time.Sleep(latency + max(0, wait))
			return nil
		}
		_, err := p.WriteBack(100 << 20)
		require.NoError(t, err)
		require.Less(t, 10*large, pieces, "few pieces use all that the volume can save")
	})
}

func TestAPacerKeepsItsError(t *testing.T) {
	p := NewPacer(nil)
	p.send = func(int64, int64) error { return io.ErrShortWrite }
	_, err := p.WriteBack(MinPiece)
	require.Error(t, err)
	p.send = func(int64, int64) error { return nil }
	_, err = p.WriteBack(32 * MinPiece)
	require.Error(t, err, "the kernel would not report it again")
}
