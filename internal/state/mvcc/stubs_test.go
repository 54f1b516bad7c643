package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestNeighboursAreReadWithOneScan(t *testing.T) {
	for _, tc := range []struct {
		name      string
		revisions int // of other keys, behind each of 20 keys
		records   int // in each of these revisions
		lookups   int
		reads     int
	}{
		{"no gaps", 0, 0, 1, 20},
		{"small gaps", 2, 1, 1, 20 + 19*2},
		{"large gaps", maxGap + 1, 1, 20, 20},
		{"gaps that look small", 1, 100, 20, 20 + 17*(maxGap+1)},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCounted(t, Options{})
			for n := range 20 {
				c.put(n, n+1)
				for range tc.revisions {
					c.commit(func(b engine.Batch) {
						for i := range tc.records {
							c.store.Put(b, keyOf(100+i), valueOf(i), 0)
						}
					})
				}
			}
			c.save()
			c.open()
			c.lookups = 0
			require.Equal(t, tc.reads, c.get(0, 20))
			require.Equal(t, tc.lookups, c.lookups)
		})
	}
}

func TestAScanNoticesACompactedRecord(t *testing.T) {
	for n := range 10 {
		c := newCounted(t, Options{})
		c.put(0, 10)
		c.save()
		c.open()
		old := c.store.View()
		c.put(n, n+1)
		c.compactAll()
		_, err := old.Range(&wire.RangeRequest{Key: keyOf(0), End: keyOf(10)})
		require.Equal(t, wire.ErrCompacted, err, n)
		require.NotNil(t, c.end, "the scan would wait for the backlog of the engine")
	}
}
