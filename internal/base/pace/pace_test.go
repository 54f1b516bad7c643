package pace

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPause(t *testing.T) {
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		var requests uint64
		p := New(func() uint64 { return requests })
		for _, step := range []struct {
			name     string
			requests uint64
			work     time.Duration
			pause    time.Duration
		}{
			{"no clients", 0, 2 * ms, 0},
			{"as long as the work", 1, 2 * ms, 2 * ms},
			{"too short for a timer", 1, ms / 2, 0},
			{"short steps add up", 0, ms / 2, ms},
			{"a long step", 1, 2 * MaxPause, MaxPause},
			{"the clients have stopped", 0, activeFor, 0},
		} {
			began := time.Now()
			requests += step.requests
			time.Sleep(step.work)
			require.Equal(t, step.pause, p.Pause(began), step.name)
		}
	})
}
