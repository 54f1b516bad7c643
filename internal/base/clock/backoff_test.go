package clock

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestABackoffDoublesUpToItsLimit(t *testing.T) {
	const s = time.Second
	for earlier, want := range map[int]time.Duration{
		-1: s, 0: s, 1: 2 * s, 3: 8 * s, 4: 10 * s, 34: 10 * s, 64: 10 * s, math.MaxInt: 10 * s,
	} {
		require.Equal(t, want, Backoff(s, 10*s, earlier), earlier)
	}
}
