package mvcc

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// compaction is a compaction whose old records are still in the database. Step removes them in one
// of two ways, whichever is shorter. It can scan the records written since the previous compaction:
// each of them replaced an older record of the same key, which can now be deleted. Or it can scan
// the index, which knows the old records of each key without reading them.
type compaction struct {
	from     int64 // revision of the previous compaction
	to       int64 // revision of this compaction
	records  int64 // approximate number of records written since the previous compaction
	begun    bool
	resumed  bool     // it was pending when the store was opened
	byKey    bool     // Step scans the index
	revision []byte   // next revision key to scan, if byKey is not set
	key      string   // next key to scan, if byKey is set
	scanned  bool     // the scan has reached its end
	keys     []string // found by one part of the scan, and not trimmed yet
}

// Reading one record and finding its key takes as long as skipping itemsPerRecord items of the
// index.
const itemsPerRecord = 16

// Finding a key and changing its item takes as long as removing dropsPerKey of its records.
const dropsPerKey = 4

// maxPhysical is the largest number of pending compactions. Further ones are merged into the last.
const maxPhysical = 8

// Compact makes revisions below rev unreadable at once. Step removes their records later.
func (s *Store) Compact(b engine.Batch, rev int64) error {
	if rev <= s.compactRev {
		return wire.ErrCompacted
	}
	if rev > s.rev {
		return wire.ErrFutureRev
	}
	prev := s.compactRev
	s.compactRev = rev
	if len(s.physical) == maxPhysical {
		s.physical[maxPhysical-1].to = rev
		s.physical[maxPhysical-1].records += s.made
	} else {
		s.physical = append(s.physical, compaction{from: prev, to: rev, records: s.made})
	}
	s.made = 0
	b.Set(engine.Meta, metaScheduledCompact, wire.AppendRevKey(nil, wire.Rev{Main: rev}, false))
	return nil
}

// Pending returns the revision of the compaction that Step works on as to, and that of the previous
// one as from.
func (s *Store) Pending() (from, to int64, ok bool) {
	if len(s.physical) == 0 {
		return 0, 0, false
	}
	return s.physical[0].from, s.physical[0].to, true
}

// Behind reports whether a further compaction waits for the pending one.
func (s *Store) Behind() bool { return len(s.physical) > 1 }

// Resumed reports whether the pending compaction was pending when the store was opened. Some of its
// records may be gone then, so a hash of the records has no meaning.
func (s *Store) Resumed() bool { return len(s.physical) > 0 && s.physical[0].resumed }

// Finished returns the revision of the last compaction whose records are removed.
func (s *Store) Finished() int64 { return s.finished }

// Step removes obsolete records of the pending compaction: those of up to n keys, and at most
// n*dropsPerKey. done reports that the compaction is finished. Step must not be called while a
// batch with changes of keys is open.
func (s *Store) Step(b engine.Batch, n int) (removed int, done bool, err error) {
	if len(s.physical) == 0 {
		return 0, true, nil
	}
	c := &s.physical[0]
	if !c.begun {
		c.begun = true
		s.removing.Store(c.to)
		c.byKey = c.records*itemsPerRecord > int64(s.index.root.live)
		// The previous compaction has kept a tombstone at exactly its revision. It can go now.
		c.revision = revisionKey(max(c.from, 0))
	}
	if len(c.keys) == 0 {
		if err := s.findKeys(c, n); err != nil {
			return 0, false, err
		}
	}
	for limit := n * dropsPerKey; len(c.keys) > 0; c.keys = c.keys[1:] {
		if removed += s.trim(b, c.keys[0], c.to, limit-removed); removed == limit {
			return removed, false, nil // the key may have more obsolete records
		}
	}
	if !c.scanned {
		return removed, false, nil
	}
	s.finished, s.leftovers = c.to, false
	s.physical = slices.Delete(s.physical, 0, 1) // the keys of c would keep their slabs
	b.Set(engine.Meta, metaFinishedCompact, wire.AppendRevKey(nil, wire.Rev{Main: s.finished},
		false))
	return removed, true, nil
}

// findKeys continues the scan of a compaction, until it has up to n keys.
func (s *Store) findKeys(c *compaction, n int) (err error) {
	var more bool
	if c.byKey {
		c.keys, more = s.oldKeys(c, n)
	} else if c.keys, more, err = s.changedKeys(c, n); engine.IsDamage(err) {
		c.byKey, more = true, true // the index knows the same keys
	} else if err != nil {
		return err
	}
	c.scanned = !more
	return nil
}

// changedKeys returns the keys of the next n records that the compaction covers. Large records
// count for several.
func (s *Store) changedKeys(c *compaction, n int) (keys []string, more bool, err error) {
	keys = make([]string, 0, n)
	hi := revisionKey(c.to + 1)
	err = s.eng.Scan(engine.Key, c.revision, hi, func(k, v []byte) bool {
		if n <= 0 {
			c.revision, more = append(c.revision[:0], k...), true
			return false
		}
		n -= effort(len(v))
		keys = append(keys, strings.Clone(wire.KV(wire.BytesString(v)).Key()))
		return true
	})
	return keys, more, err
}

// oldKeys returns up to n keys of the index that have obsolete records.
func (s *Store) oldKeys(c *compaction, n int) (keys []string, more bool) {
	passed := 0
	s.index.peek().ascend(wire.Range{Lo: c.key}, false, func(it item) bool {
		if len(keys) == n || passed == n*itemsPerRecord {
			c.key, more = strings.Clone(it.kv.Key()), true
			return false
		}
		passed++
		if n, keepNewest := it.superfluous(c.to); n > 0 || !keepNewest {
			keys = append(keys, it.kv.Key())
		}
		return true
	})
	return keys, more
}

// superfluous returns how many of the key's older records a compaction at rev removes, counted from
// the oldest, and whether the newest record stays. The compaction keeps the newest record at or
// below rev and all later ones. It also removes that record if it is a tombstone from before rev.
func (it item) superfluous(rev int64) (n int, keepNewest bool) {
	if it.olderCount() == 0 && it.live() {
		return 0, true
	}
	n, newest := it.olderUpTo(rev), it.newest()
	switch {
	case newest.main <= rev:
		// The newest record is the one to keep, unless it is a tombstone from before rev.
		return n, !newest.tombstone || newest.main == rev
	case n > 0 && (!it.older(n-1).tombstone || it.older(n-1).main == rev):
		n--
	}
	return n, true
}

// trim removes the records of a key that a compaction at rev makes obsolete, up to a limit. It
// begins with the oldest: a tombstone must outlast the records that it hides.
func (s *Store) trim(b engine.Batch, key string, rev int64, limit int) (removed int) {
	if s.Sweeping() {
		s.index.ownLeaf(key) // below a mark, get returns a tombstone that is not in the arena
	}
	it, ok := s.index.peek().get(key)
	if !ok {
		return 0
	}
	n, keepNewest := it.superfluous(rev)
	if n == 0 && keepNewest {
		return 0
	}
	if n >= limit {
		n, keepNewest = limit, true
	}
	for i := range n {
		s.drop(b, it.older(i))
	}
	removed = n
	if !keepNewest {
		s.drop(b, it.newest())
		s.index.remove(key)
		s.records.release(it.record)
		return removed + 1
	}
	s.index.set(s.records.forget(it, n))
	return removed
}

func (s *Store) drop(b engine.Batch, v version) {
	s.scratch = wire.AppendRevKey(s.scratch[:0], v.rev(), v.tombstone)
	b.Delete(engine.Key, s.scratch)
	s.stored--
}
