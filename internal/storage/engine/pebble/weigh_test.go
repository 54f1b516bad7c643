package pebble

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// Each tenth record is large. So neither the number of the deleted records tells their size, nor
// does their range.
func TestDeletedRecordsAreNotInUse(t *testing.T) {
	const records, large, small = 2000, 20_000, 200
	isLarge := func(i int) bool { return i%10 == 0 }
	for name, c := range map[string]struct {
		deleted      func(i int) bool
		compressible bool
		held         bool // by a view, during a merge
		live         float64
	}{
		"the large ones": {deleted: isLarge, live: 0.1},
		"the small ones": {deleted: func(i int) bool { return !isLarge(i) }, live: 0.9},
		"the old ones":   {deleted: func(i int) bool { return i < 1900 }, live: 0.05},
		"compressed": {deleted: func(i int) bool { return i%20 < 10 }, compressible: true,
			live: 0.5},
		"held by a view": {deleted: isLarge, held: true, live: 0.1},
	} {
		t.Run(name, func(t *testing.T) {
			fs, options := vfstest.NewMemory(), Options{MemTableSize: 1 << 20}
			e, err := Open(fs, "/db", options)
			require.NoError(t, err)
			defer func() { require.NoError(t, e.Close()) }()
			for i := range records {
				value := make([]byte, small)
				if isLarge(i) {
					value = make([]byte, large)
				}
				if _, _ = rand.Read(value); c.compressible {
					clear(value[len(value)/2:])
				}
				b := e.NewBatch()
				b.Set(engine.Key, recordKey(i), value)
				require.NoError(t, e.Commit(b))
			}
			require.NoError(t, e.Flush())
			if c.compressible { // only a merge that copies the records compresses them
				change(t, e, 0, 0, 1, records-1)
				require.NoError(t, e.Defragment(t.Context()))
			}
			before := float64(e.Size().InUse)
			if c.held {
				defer e.View().Release()
			}
			b := e.NewBatch()
			for i := range records {
				if c.deleted(i) {
					b.Delete(engine.Key, recordKey(i))
				}
			}
			require.NoError(t, e.Commit(b))
			check := func(when string) {
				require.NoError(t, e.Weigh(t.Context()))
				e.defragmenter.wg.Wait()
				require.InDelta(t, c.live, float64(e.Size().InUse)/before, 0.04, when)
			}
			check("after the deletion")
			if !c.held {
				require.NoError(t, e.Close())
				e, err = Open(fs, "/db", options)
				require.NoError(t, err)
				check("after a restart")
			}
			require.NoError(t, e.Defragment(t.Context()))
			check("after a merge")
			inUse := int(e.Size().InUse / recordSize)
			require.InDelta(t, inUse+100, change(t, e, records, 100), 3, "new records count in full")
		})
	}
}
