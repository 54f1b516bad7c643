package memory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMergesFollowProcessorsAndMemory(t *testing.T) {
	for processors, want := range map[int]int{1: 1, 5: 1, 6: 2, 9: 3, 64: 4} {
		require.Equal(t, want, Limit(0).Merges(processors), "%d processors", processors)
	}
	for limit, want := range map[Limit]int{64 << 20: 1, 512 << 20: 2, 64 << 30: 4} {
		require.Equal(t, want, limit.Merges(64), "%d bytes", limit)
	}
}
