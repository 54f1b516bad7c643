package mvcc

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestRangesMakeNoLongListWithoutAllowance(t *testing.T) {
	const keys = 40_000
	c := newCounted(t, Options{Memory: 8 << 20})
	c.commit(func(b engine.Batch) {
		for n := range keys {
			c.store.Put(b, keyOf(n), valueOf(n), 0)
		}
	})
	c.put(keys, keys+1)
	type query = wire.RangeRequest
	down, byMod := wire.SortDescend, wire.SortByMod
	for name, x := range map[string]struct {
		q     query
		first int
		err   error
	}{
		"newest":        {q: query{Target: byMod, Order: down, Limit: 1}, first: keys},
		"old, ties":     {q: query{Target: byMod, Order: down, Limit: 3, Revision: 2}},
		"filtered":      {q: query{MinMod: 3}, first: keys},
		"old, filtered": {q: query{MinMod: 1, Order: down, Limit: 2, Revision: 2}, first: keys - 1},
		"all values":    {err: ErrTooLarge},
		"all keys":      {q: query{KeysOnly: true}, err: ErrAllowance},
	} {
		t.Run(name, func(t *testing.T) {
			x.q.Key, x.q.End = []byte{0}, []byte{0}
			v := c.store.View().Within(&Allowance{Bytes: 10_000})
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			res, err := v.Range(&x.q)
			runtime.ReadMemStats(&after)
			require.Equal(t, x.err, err)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100_000))
			if err == nil {
				require.Equal(t, string(keyOf(x.first)), res.KVs[0].Key())
			}
		})
	}
}
