package host

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// slowPieces has 100 pieces, and each takes a millisecond.
type slowPieces struct{ engine.View }

func (slowPieces) Scan(_ engine.Space, _, _ []byte, fn func(key, value []byte) bool) error {
	piece := make([]byte, pieceBytes)
	for range 100 {
		if time.Sleep(time.Millisecond); !fn(nil, piece) {
			break
		}
	}
	return nil
}

// slowReceiver needs this time for each write.
type slowReceiver time.Duration

func (r slowReceiver) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(r))
	return len(b), nil
}

func TestScanPausesOnlyForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quit := make(chan struct{})
		took := func(step uint64, receiver slowReceiver, want error) time.Duration {
			began, n := time.Now(), uint64(0)
			w := timedWriter{receiver, new(atomic.Int64)}
			v := pacedView{slowPieces{}, quit, func() uint64 { n += step; return n }, w.took}
			require.Equal(t, want, v.Scan(engine.Key, nil, nil, func(_, value []byte) bool {
				_, err := w.Write(value)
				return err == nil
			}))
			return time.Since(began)
		}
		require.Equal(t, 100*time.Millisecond, took(0, 0, nil))
		require.Equal(t, 200*time.Millisecond, took(1, 0, nil))
		require.Equal(t, 500*time.Millisecond, took(1, slowReceiver(3*time.Millisecond), nil),
			"a wait for the receiver adds no pause")
		close(quit)
		took(0, 0, ErrStopping)
	})
}
