package pebble

import (
	"bytes"
	"cmp"
	"slices"
)

const (
	// Deletions are merged when the database has grown by 1/garbageShare of its size, or of the
	// free space below its quota if that is less.
	garbageShare = 4
	// A merge never starts before a growth of 1/nearQuotaShare of the size. A merge may copy the
	// whole database, and one that has failed must not start again at once.
	nearQuotaShare = 64
	// Deletions are dense if they are 1/denseShare of the bytes in their range. Then they slow down
	// scans, and a merge copies little for each of them. So the engine merges them at once.
	denseShare = 40
)

// garbage decides when deletions of records are merged down, which frees the space of the records.
//
// Pebble leaves deletions in level 0 until several of their tables overlap. That takes as many
// compactions of the history, and meanwhile the deleted records take space on the disk. But to
// merge each deletion at once could copy a large database for a few records.
type garbage struct {
	deleted   bounds // covers the deletions since the last merge
	flushed   uint64 // bytes of their tables, without those of an earlier run
	deleting  bool   // the last flush had deletions, so more may follow
	smallest  int64  // smallest size of the database since the last merge, in bytes; 0 if unknown
	began     int64  // size of the database at the first of these deletions; 0 before that
	minGrowth int64  // a growth of fewer bytes starts a merge only near the quota
	quota     int64  // as in Options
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
		return size >= g.limit(g.began, g.began)
	}
	return size >= g.limit(g.smallest, g.smallest/garbageShare)
}

// limit returns the size at which a merge is due, if the database grows from the size from. Most of
// the space below the quota stays free: the check waits for a flush, and the merge takes time.
func (g *garbage) limit(from, growth int64) int64 {
	growth = max(growth, g.minGrowth)
	if g.quota > 0 {
		growth = min(growth, max((g.quota-from)/garbageShare, from/nearQuotaShare, 1))
	}
	return from + growth
}

// find notes the deletions of an earlier run, from the tables of records. A record is written only
// once, so two tables overlap only where one has deletions.
func (g *garbage) find(tables []bounds) {
	slices.SortFunc(tables, func(a, b bounds) int { return bytes.Compare(a.lo, b.lo) })
	var end []byte // of the tables so far
	for _, b := range tables {
		further := bytes.Compare(b.hi, end) > 0
		switch {
		case bytes.Compare(b.lo, end) >= 0: // no overlap
		case further:
			g.add(bounds{b.lo, end})
		default:
			g.add(b)
		}
		if further {
			end = b.hi
		}
	}
}

// take returns the range to merge, and begins anew.
func (g *garbage) take() (b bounds) {
	b, *g = g.deleted, garbage{minGrowth: g.minGrowth, quota: g.quota}
	return b
}
