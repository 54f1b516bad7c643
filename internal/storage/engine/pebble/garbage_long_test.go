//go:build long

package pebble

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// Each round writes records, and deletes those of the round before, as Kubernetes does.
func TestDeletedRecordsFreeTheirSpace(t *testing.T) {
	for name, c := range map[string]struct{ constant, round, quota, limit int }{ // in records
		// Two rounds are not deleted yet, and the deletions of one more may wait.
		"no quota":       {1000, 400, 0, (1000 + 3*400) * 21 / 20},
		"near the quota": {4000, 100, 4400, 4400},
	} {
		t.Run(name, func(t *testing.T) {
			e, err := Open(vfstest.NewMemory(), "/db",
				Options{MemTableSize: 1 << 20, Quota: int64(c.quota) * recordSize})
			require.NoError(t, err)
			defer func() { require.NoError(t, e.Close()) }()
			change(t, e, 0, c.constant+c.round)
			for i := range 11 {
				n := c.constant + (i+1)*c.round
				require.Less(t, change(t, e, n, c.round), c.limit, "round %d", i)
				change(t, e, 0, 0, numbers(n-c.round, c.round)...)
			}
		})
	}
}

func TestOnlyDenseDeletionsAreMergedAtOnce(t *testing.T) {
	const records = 40_000
	for size, merged := range map[int]bool{20: true, 1000: false} {
		e := belowDeletions(t, records, size, 2)
		require.Equal(t, merged, e.db.Metrics().Compact.Count > 0, "values of %d bytes", size)
	}
}
