//go:build long

package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestChargesForLongLists(t *testing.T) {
	const keys = 100_000
	c := newCounted(t, Options{})
	c.commit(func(b engine.Batch) {
		for n := range keys {
			c.store.Put(b, keyOf(n), nil, 0)
		}
	})
	c.put(keys-1, keys)
	type query = wire.RangeRequest
	read := func(a *Allowance, q query) (Result, error) {
		q.Key, q.End = []byte{0}, []byte{0}
		return c.store.View().Within(a).Range(&q)
	}
	t.Run("temporary lists are refunded", func(t *testing.T) {
		a := &Allowance{Bytes: 32 << 20}
		for range 12 {
			res, err := read(a, query{Target: wire.SortByValue, Order: wire.SortAscend, Limit: 1})
			require.NoError(t, err)
			require.Equal(t, 1, cap(res.KVs))
		}
		require.EqualValues(t, 12*slotBytes, a.Needed)
	})
	t.Run("the first failure shows the whole need", func(t *testing.T) {
		for records, q := range map[int]query{
			keys:     {Revision: 2},
			keys - 1: {MaxMod: 2},
			80_001:   {MinMod: 1, Limit: 80_000},
		} {
			a := &Allowance{Bytes: 1 << 20}
			_, err := read(a, q)
			require.Equal(t, ErrAllowance, err)
			require.EqualValues(t, records*slotBytes, a.Needed)
		}
	})
}
