package pebble

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const testFairSize = 1000

// slots returns the range of the neighbours from number from on, without number to.
func slots(space engine.Space, from, to int) bounds {
	return bounds{[]byte{byte(space), byte(from)}, []byte{byte(space), byte(to)}}
}

// neighbours returns tables of one size that do not overlap.
func neighbours(space engine.Space, from, to int, size uint64) (tables []tableExtent) {
	for n := from; n < to; n++ {
		tables = append(tables, tableExtent{slots(space, n, n+1), size})
	}
	return tables
}

func TestCrowdedRanges(t *testing.T) {
	records := func(from, to int, size uint64) []tableExtent {
		return neighbours(engine.Key, from, to, size)
	}
	deletions := []tableExtent{{slots(engine.Key, 0, 21), 10}}
	for name, c := range map[string]struct {
		tables [][]tableExtent
		want   []bounds
	}{
		"no tables":        {},
		"few small tables": {tables: [][]tableExtent{records(0, 16, 10)}},
		"many fair tables": {tables: [][]tableExtent{records(0, 200, testFairSize)}},
		"many small tables": {[][]tableExtent{records(0, 17, 10)},
			[]bounds{slots(engine.Key, 0, 17)}},
		"large tables at the ends stay": {
			[][]tableExtent{records(21, 23, 2000), records(0, 1, 2000), records(1, 21, 10)},
			[]bounds{slots(engine.Key, 1, 21)}},
		"small tables pay for the copy of one between them": {
			[][]tableExtent{records(0, 10, 10), records(10, 11, 2000), records(11, 21, 10)},
			[]bounds{slots(engine.Key, 0, 21)}},
		"a huge table divides": {
			[][]tableExtent{records(0, 20, 10), records(20, 21, 99_000), records(21, 41, 10)},
			[]bounds{slots(engine.Key, 0, 20), slots(engine.Key, 21, 41)}},
		"deletions join a huge table to the small ones": {
			tables: [][]tableExtent{records(0, 1, 99_000), records(1, 21, 10), deletions}},
		"deletions are part of the range": {[][]tableExtent{records(1, 20, 10), deletions},
			[]bounds{slots(engine.Key, 0, 21)}},
		"a merge would end a table between the spaces": {
			tables: [][]tableExtent{records(0, 10, 10), neighbours(engine.Meta, 0, 10, 10)}},
		"other spaces": {[][]tableExtent{records(0, 10, 10), neighbours(engine.Index, 0, 20, 10)},
			[]bounds{slots(engine.Index, 0, 20)}},
	} {
		require.Equal(t, c.want, crowdedRanges(slices.Concat(c.tables...), testFairSize), name)
	}
}
