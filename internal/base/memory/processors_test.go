package memory

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcessorsFollowCoresMemoryAndValues(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	const usual = 3 << 19
	for _, c := range []struct {
		name    string
		cores   int
		limit   Limit
		request int
		want    int
	}{
		{"few cores", 3, 256 << 20, usual, 3},
		{"little memory", 193, 256 << 20, usual, 8},
		{"more memory", 193, 1 << 30, usual, 32},
		{"enough memory", 193, 8 << 30, usual, 193},
		{"no limit", 193, 0, usual, 193},
		{"a tiny container", 193, 16 << 20, usual, 1},
		{"small requests", 193, 256 << 20, 1000, 8},
		{"large requests", 193, 1 << 30, 8 << 20, 8},
		{"requests of any size", 193, 8 << 30, 1 << 30, 51},
	} {
		runtime.GOMAXPROCS(c.cores)
		require.Equal(t, c.want, c.limit.Processors(c.request), c.name)
	}
}

func TestMergesFollowProcessorsAndMemory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for processors, want := range map[int]int{1: 1, 5: 1, 6: 2, 9: 3, 64: 4} {
		runtime.GOMAXPROCS(processors)
		require.Equal(t, want, Limit(0).Merges(), "%d processors", processors)
	}
	runtime.GOMAXPROCS(64)
	for limit, want := range map[Limit]int{64 << 20: 1, 512 << 20: 2, 64 << 30: 4} {
		require.Equal(t, want, limit.Merges(), "%d bytes", limit)
	}
}
