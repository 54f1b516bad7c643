package lease

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func TestTable(t *testing.T) {
	eng := mem.New()
	tab, err := Open(eng)
	require.NoError(t, err)
	b := eng.NewBatch()
	for _, id := range []int64{-5, 1, 2} {
		tab.Put(b, Lease{ID: id, TTL: 10 * max(id, 1), RemainingSeconds: 3})
	}
	tab.Attach(1, "b")
	tab.Attach(1, "a")
	tab.Attach(2, "c")
	tab.Attach(99, "nobody's")
	old := tab.View()
	require.Equal(t, []string{"a", "b"}, old.Keys(1))
	require.Empty(t, old.Keys(99))
	require.Equal(t, []int{2, 1}, []int{old.CountAttached(1, 9), old.CountAttached(1, 1)})
	tab.Detach(1, "b")
	tab.Detach(2, "c")
	tab.Delete(b, 2)
	tab.Delete(b, -5)
	v := tab.View()
	require.Equal(t, []string{"a"}, v.Keys(1))
	require.Empty(t, v.Keys(2))
	for _, gone := range []int64{2, -5} {
		_, ok := v.Get(gone)
		require.False(t, ok)
	}
	require.Equal(t, 1, v.Len())
	require.Equal(t, 3, old.Len(), "a view never changes")
	require.Equal(t, []string{"a", "b"}, old.Keys(1))
	require.Equal(t, []string{"b"}, old.Existing(func(k string) bool { return k != "a" }).Keys(1))
	require.NoError(t, eng.Commit(b))

	again, err := Open(eng)
	require.NoError(t, err)
	l, ok := again.Get(1)
	require.True(t, ok)
	require.Equal(t, Lease{ID: 1, TTL: 10, RemainingSeconds: 3}, l)
	require.Equal(t, 1, again.View().Len())
}

// A member that left such a lease out would keep its keys for ever.
func TestAMalformedLeaseFailsTheStart(t *testing.T) {
	_, record := Lease{ID: 1, TTL: 5}.Record()
	for name, pair := range map[string][2][]byte{
		"another key":   {key(2), record},
		"a longer key":  {append(key(1), 0), record},
		"a cut record":  {key(1), record[:len(record)-1]},
		"a wrong field": {key(1), append(slices.Clone(record), 0x12, 0)},
	} {
		eng := mem.New()
		b := eng.NewBatch()
		b.Set(engine.Lease, pair[0], pair[1])
		require.NoError(t, eng.Commit(b))
		_, err := Open(eng)
		require.ErrorContains(t, err, "lease record", name)
	}
}
