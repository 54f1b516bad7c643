package host

import (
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

func TestScanPausesOnlyForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quit := make(chan struct{})
		took := func(step uint64, want error) time.Duration {
			began, n := time.Now(), uint64(0)
			v := pacedView{slowPieces{}, quit, func() uint64 { n += step; return n }}
			require.Equal(t, want, v.Scan(engine.Key, nil, nil, func(_, _ []byte) bool {
				return true
			}))
			return time.Since(began)
		}
		require.Equal(t, 100*time.Millisecond, took(0, nil))
		require.Equal(t, 200*time.Millisecond, took(1, nil))
		close(quit)
		took(0, ErrStopping)
	})
}
