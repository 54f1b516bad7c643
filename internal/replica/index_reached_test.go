package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAReachedLimitIsNotedUntilTheIndexHasRoom(t *testing.T) {
	var index indexMemory
	index.indexLimit.Store(100)
	for _, step := range []struct{ bytes, noted int64 }{{90, 0}, {104, 100}, {90, 100}, {70, 0}} {
		index.MeasuredIndex(step.bytes, 0)
		require.Equal(t, step.noted, index.reachedLimit.Load(), "at %d bytes", step.bytes)
	}
}
