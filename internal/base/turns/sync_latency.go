package turns

import "time"

// Sync is a write of entries to the log on this member's disk.
type Sync struct {
	Entries int
	Bytes   int64
	Took    time.Duration
}

// syncLatency estimates the part of a sync that no smaller window can save: the time for one entry,
// or for a quiet batch. A busy log makes no such sync, but each larger one gives bounds for it.
type syncLatency struct {
	last     Sync
	estimate time.Duration
	// confirmed is the lower one of the last two estimates. One slow sync is no slow disk, and must
	// not let a whole backlog into the log.
	confirmed time.Duration
}

// after returns the estimate after one more sync.
func (l syncLatency) after(s Sync) syncLatency {
	s.Bytes = max(s.Bytes, quiet)
	// A smaller batch would take at least its share of the time.
	least := scale(s.Took, max(s.Bytes/int64(s.Entries), quiet), s.Bytes)
	if l.last.Entries > 0 {
		// What the size of the batch cannot explain is latency, too: the disk has slowed down.
		explained := 2 * scale(l.last.Took, max(s.Bytes, l.last.Bytes), l.last.Bytes)
		least = max(least, s.Took-explained)
	}
	estimate := min(max(l.estimate, least), s.Took)
	return syncLatency{last: s, estimate: estimate, confirmed: min(estimate, l.estimate)}
}

// scale returns x * by / over, without an overflow.
func scale[X, R ~int64](x X, by, over R) X { return X(float64(x) * float64(by) / float64(over)) }
