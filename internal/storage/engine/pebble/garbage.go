package pebble

import (
	"bytes"
	"cmp"
)

// Deletions are merged when the database has grown by 1/garbageShare of its size.
const garbageShare = 4

// garbage decides when deletions of records are merged down, which frees the space of the records.
//
// Pebble leaves deletions in level 0 until several of their tables overlap. That takes as many
// compactions of the history, and meanwhile the deleted records count against the quota. But to
// merge each deletion at once could copy a large database for a few records.
type garbage struct {
	deleted   bounds // covers the deletions since the last merge
	deleting  bool   // the last flush had deletions, so more may follow
	smallest  int64  // smallest size of the database since the last merge, in bytes; 0 if unknown
	began     int64  // size of the database at the first of these deletions; 0 before that
	minGrowth int64  // a growth of fewer bytes never starts a merge
}

// add notes a table with deletions.
func (g *garbage) add(b bounds) {
	g.deleting = true
	if g.deleted.hi == nil || bytes.Compare(b.lo, g.deleted.lo) < 0 {
		g.deleted.lo = b.lo
	}
	if bytes.Compare(b.hi, g.deleted.hi) > 0 {
		g.deleted.hi = b.hi
	}
}

// due is told the size of the database after flushes and merges. It reports whether to merge now.
func (g *garbage) due(size int64) bool {
	if g.smallest == 0 || size < g.smallest {
		g.smallest = size
	}
	if g.deleted.hi == nil {
		return false
	}
	g.began = cmp.Or(g.began, size)
	if g.deleting { // a merge now would copy records that are about to be deleted
		return size-g.began >= max(g.began, g.minGrowth)
	}
	return size-g.smallest >= max(g.smallest/garbageShare, g.minGrowth)
}

// take returns the range to merge, and begins anew.
func (g *garbage) take() (b bounds) {
	b, *g = g.deleted, garbage{minGrowth: g.minGrowth}
	return b
}
