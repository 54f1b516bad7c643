package undo

import (
	"cmp"
	"slices"
	"time"
)

// MayBeginEarlier reports whether the last or the largest run of a kind may have requests from
// before the first change that the finder has got, whose revision and time are given.
func (f *RunFinder) MayBeginEarlier(kind RunKind, revision int64, at time.Time) bool {
	groups := f.wantedGroups(kind)
	if len(groups) == 0 {
		return false
	}
	largest := slices.MaxFunc(groups, func(a, b requestGroup) int {
		return cmp.Compare(a.keys, b.keys)
	})
	start := request{revision: revision, time: at}
	return slices.ContainsFunc([]requestGroup{groups[0], largest}, func(g requestGroup) bool {
		return g.requests[0].oldest < revision && !f.apart(start, g.requests[0])
	})
}
