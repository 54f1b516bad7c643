package integrity

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// maxMisses is the number of comparisons in a row after which a missed member is reported.
const maxMisses = 3

// missCounts counts the comparisons of each kind that have missed a connected member in a row.
type missCounts struct {
	digests  map[cluster.ID]int
	hashes   map[cluster.ID]int
	reported *Incomparable // nil if there is no member
}

// inDoubt reports whether the hashes have missed a member that is not reported yet.
func (m *missCounts) inDoubt() bool {
	for _, n := range m.hashes { // in any order
		if n < maxMisses {
			return true
		}
	}
	return false
}

// Incomparable returns the members that are reported now, or nil.
func (c *Checker) Incomparable() *Incomparable { return c.misses.reported }

// countMisses notes whom a comparison has missed. A member that is down or has an alarm is reported
// in other ways.
func (c *Checker) countMisses(counts *map[cluster.ID]int, missed []cluster.ID) {
	me, next := c.Self(), map[cluster.ID]int{}
	for _, id := range missed {
		if me.Peer(id).Active && !Alarmed(me.View, id) {
			next[id] = (*counts)[id] + 1
		}
	}
	*counts = next

	c.reportMisses(slices.DeleteFunc(me.Others(), func(id cluster.ID) bool {
		return max(c.misses.digests[id], c.misses.hashes[id]) < maxMisses
	}))
}

// forgetMisses is for a member that has stopped comparing.
func (c *Checker) forgetMisses() {
	c.misses.digests, c.misses.hashes = nil, nil
	c.reportMisses(nil)
}

func (c *Checker) reportMisses(members []cluster.ID) {
	var before []cluster.ID
	if c.misses.reported != nil {
		before = c.misses.reported.Members
	}
	if slices.Equal(before, members) {
		return
	}

	c.misses.reported = &Incomparable{Members: members}
	c.Report(c.misses.reported)
	if len(members) == 0 {
		c.misses.reported = nil
	}
}
