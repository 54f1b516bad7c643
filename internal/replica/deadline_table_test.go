package replica

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
)

func TestDeadlineTableIsLikeAMap(t *testing.T) {
	const ids = 5 * chunkSlots
	var table deadlineTable
	want, rng := map[int64]time.Duration{}, rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		id, wake := rng.Int64N(ids), time.Duration(rng.IntN(1000))
		e, found := table.get(id)
		if _, known := want[id]; !known {
			require.False(t, found)
			table.add(deadline{lease: lease.Lease{ID: id}}, wake)
			want[id] = wake
			continue
		}
		require.Equal(t, id, e.lease.ID)
		first := table.queue[0]
		require.Equal(t, slices.Min(slices.Collect(maps.Values(want))), first.wake)
		want[first.id] += wake
		table.delayFirst(want[first.id])
		table.remove(id)
		delete(want, id)
	}
	require.Len(t, table.queue, len(want))
	require.LessOrEqual(t, len(table.chunks), ids/chunkSlots, "free slots are used again")
}
