package pebble

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// tableMap tells which table has a record. It is a copy of pebble's levels, and may be outdated.
type tableMap struct {
	levels [][]tablePlace
	tables int
	misses atomic.Int64 // reads that the map has not helped
}

type tablePlace struct {
	bounds
	file string
}

// tablesForMiss bounds the work for new maps: a map is replaced after one miss for so many tables.
const tablesForMiss = 16

func newTableMap(levels [][]pebble.SSTableInfo) *tableMap {
	m := &tableMap{levels: make([][]tablePlace, len(levels))}
	for level, tables := range levels {
		for i := range tables {
			t := &tables[i]
			m.levels[level] = append(m.levels[level],
				tablePlace{boundsOf(&t.TableInfo), t.BackingSSTNum.String() + ".sst"})
		}
		m.tables += len(tables)
	}
	return m
}

// find returns the oldest table whose bounds have the key, or nil. A record is older than its
// deletion, so the newer ones are tables of deletions.
func (m *tableMap) find(key []byte) *tablePlace {
	for level, tables := range slices.Backward(m.levels) {
		var i int
		var found bool
		if level == 0 { // its tables overlap, and are in the order of their age
			i = slices.IndexFunc(tables, func(t tablePlace) bool { return t.compare(key) == 0 })
			found = i >= 0
		} else {
			i, found = slices.BinarySearchFunc(tables, key, tablePlace.compare)
		}
		if found {
			return &tables[i]
		}
	}
	return nil
}

// compare returns 0 if the bounds have the key, -1 if they are below it, and 1 if they are above.
func (t tablePlace) compare(key []byte) int {
	switch {
	case bytes.Compare(t.hi, key) <= 0:
		return -1
	case bytes.Compare(t.lo, key) > 0:
		return 1
	}
	return 0
}

// noteMiss reports whether the caller should make a new map.
func (m *tableMap) noteMiss() bool { return m.misses.Add(1) == int64(m.tables/tablesForMiss)+1 }
