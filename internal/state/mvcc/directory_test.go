package mvcc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A frozen directory finds its records after the arena has given their slabs to other records.
func TestDirectoryOutlivesItsSlabs(t *testing.T) {
	a := newArena(1 << 30)
	fill := func(letter string) (records []record) {
		for i := range 3 * slabsPerPage { // from small records to those with a slab of their own
			f := wire.Fields{Key: fmt.Sprint(i), Value: strings.Repeat(letter, i*i)}
			r := a.make(&f, header{}, &past{}).record
			require.Equal(t, wire.MakeKV(f), r.kv)
			records = append(records, r)
		}
		return records
	}
	old, frozen := fill("a"), a.dir.freeze()
	for _, r := range old {
		a.release(r)
	}
	slabs := len(a.slabs)
	for _, r := range fill("b") {
		require.Equal(t, r, a.dir.record(r.ref))
	}
	require.Less(t, len(a.slabs), slabs*3/2, "most numbers are used again")
	for _, r := range old {
		require.Equal(t, r, frozen.record(r.ref))
	}
}
