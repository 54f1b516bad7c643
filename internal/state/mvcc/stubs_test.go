package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestARangeReadsItsColdValuesInOnePass(t *testing.T) {
	c := newCounted(t, Options{})
	for n := range 20 {
		c.put(19-n, 20-n)
		c.put(100, 100+n)
	}
	c.save()
	c.open()
	c.put(7, 8)
	c.lookups = 0
	require.Equal(t, 19, c.get(0, 20))
	require.Equal(t, 1, c.lookups)
}

func TestAPageOfAnOldListReadsItsColdValuesInOnePass(t *testing.T) {
	c := newCounted(t, Options{})
	c.put(0, 20)
	c.save()
	c.open()
	q := wire.RangeRequest{Key: keyOf(0), End: keyOf(20), Revision: c.store.Rev(), KeysOnly: true}
	c.commit(func(b engine.Batch) { c.store.Put(b, keyOf(3), []byte("new"), 0) })
	c.commit(func(b engine.Batch) { c.store.Delete(b, wire.One("00004")) })
	v := c.store.View()
	list, err := v.Range(&q)
	require.NoError(t, err)

	c.lookups = 0
	page, err := v.PageAt(list.KVs, q.Revision, 5000)
	require.NoError(t, err)
	require.Len(t, page, 10)
	for n, kv := range page {
		require.Equal(t, string(valueOf(n)), kv.Fields().Value)
	}
	require.Equal(t, 2+1, c.lookups, "two old versions, and one pass")
}

func TestARangeNoticesACompactedRecord(t *testing.T) {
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
	}
}
