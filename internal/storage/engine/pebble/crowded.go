package pebble

import (
	"bytes"
	"slices"
)

// maxSurplus is the number of needless tables at which their range is joined. A quiet member then
// joins its newest tables once in five minutes.
const maxSurplus = 16

// tableExtent is what crowdedRanges has to know of a table.
type tableExtent struct {
	bounds
	size uint64
}

// crowdedRanges returns the ranges that have at least maxSurplus more tables than their bytes need.
// One table is needed for each fairSize bytes.
//
// A range begins and ends with small tables. It includes a large table only if the small ones on
// both sides pay for its copy. No range crosses a bound at which each merge ends a table.
func crowdedRanges(tables []tableExtent, fairSize uint64) (crowded []bounds) {
	var current, best tableGroup // best is the beginning of current that has the largest surplus
	finish := func() {
		if best.surplus >= maxSurplus {
			crowded = append(crowded, best.bounds)
		}
		current, best = tableGroup{}, tableGroup{}
	}
	for _, next := range overlappingGroups(tables, fairSize) {
		if current.surplus <= 0 || crossesFixedBound(current.lo, next.lo) {
			finish()
			current.lo = next.lo
		}
		current.hi = next.hi
		current.surplus += next.surplus
		if current.surplus > best.surplus {
			best = current
		}
	}
	finish()
	return crowded
}

// tableGroup is all tables of a range.
type tableGroup struct {
	bounds
	surplus float64 // their number, less the number that their bytes need
}

// overlappingGroups puts tables that overlap into one group, because a merge of one of them copies
// the others, too. The groups are in the order of their keys.
func overlappingGroups(tables []tableExtent, fairSize uint64) (groups []tableGroup) {
	slices.SortFunc(tables, func(a, b tableExtent) int { return bytes.Compare(a.lo, b.lo) })
	for _, table := range tables {
		if len(groups) == 0 || bytes.Compare(table.lo, groups[len(groups)-1].hi) >= 0 {
			groups = append(groups, tableGroup{bounds: table.bounds})
		}
		group := &groups[len(groups)-1]
		if bytes.Compare(table.hi, group.hi) > 0 {
			group.hi = table.hi
		}
		group.surplus += 1 - float64(table.size)/float64(fairSize)
	}
	return groups
}

func crossesFixedBound(from, to []byte) bool {
	return slices.ContainsFunc(fixedBounds, func(bound []byte) bool {
		return bytes.Compare(from, bound) < 0 && bytes.Compare(bound, to) <= 0
	})
}
