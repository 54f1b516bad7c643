package mvcc

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// loader rebuilds the index from the records in the engine. They come in the order of revisions.
// The loader sorts each chunk of them by key, merges the sorted runs, and builds the index from its
// leaves upwards. It never has to search the index.
type loader struct {
	store *Store
	room  int64 // bytes of values that may stay in memory

	chunk []loaded
	bytes []byte  // the records of chunk
	order []place // of chunk, after sort
	spare []place // memory for sort

	runs     []run
	merged   int // bytes of the records that the last merge has left
	unmerged int // bytes of the records in runs since then
}

// loaded is a record of the chunk.
type loaded struct {
	version
	from    int // position in loader.bytes
	to      int
	class   class
	evicted uint32 // as in header
}

// loadIndex makes the index from a saved one, which may be the zero value, and the records behind
// it. If it succeeds, it calls attach, unless that is nil, for every live key with a lease.
func (s *Store) loadIndex(saved savedIndex, attach func(lease int64, key string)) error {
	s.index, s.records = newTree(&s.records), newArena(s.opts.Memory)
	s.rev, s.unsaved = max(saved.rev, 1), 0
	// The size of the index is not known yet, so it gets half of the budget.
	l := loader{store: s, room: s.opts.Memory / 2}
	var from []byte
	if saved.rev > 0 {
		l.room = 0 // a saved index may need all of it; Warm reads the values later
		from = binary.BigEndian.AppendUint64(nil, uint64(saved.rev)+1)
	}
	var bad error
	err := s.eng.Scan(engine.Key, from, nil, func(k, v []byte) bool {
		bad = l.add(k, v)
		return bad == nil
	})
	if err = cmp.Or(err, bad); err != nil {
		return err
	}
	l.endChunk()
	all, err := s.build(saved, l.runs)
	if err != nil {
		return err
	}
	for _, e := range all.leased {
		if attach != nil {
			attach(e.LeaseID(), strings.Clone(e.Key())) // the key must not hold its slab
		}
	}
	s.stored, s.made = all.stored, all.stored
	s.FreeMemory(0)
	s.warming = all.ages.newest(s.memory().room())
	return nil
}

// CheckRecord checks a pair of the space Key, as Open does, and sets f to its fields. An empty
// value has none: such a record only raises the revision. See Raise.
func CheckRecord(k, v []byte, f *wire.Fields) (rev wire.Rev, tomb bool, err error) {
	if rev, tomb, err = wire.ParseRevKey(k); err != nil {
		return rev, tomb, fmt.Errorf("mvcc: record %x: %w", k, err)
	}
	if len(v) == 0 {
		return rev, tomb, nil
	}
	kv := wire.KV(wire.BytesString(v))
	if err := kv.Parse(f); err != nil {
		return rev, tomb, fmt.Errorf("mvcc: record %v: %w", rev, err)
	}
	if !tomb && (kv.IsTombstone() || f.ModRevision != rev.Main) {
		err = fmt.Errorf("mvcc: record %v belongs to revision %d", rev, f.ModRevision)
	}
	return rev, tomb, err
}

// add checks a record of the engine, and copies it into the chunk.
func (l *loader) add(k, v []byte) error {
	var f wire.Fields
	rev, tomb, err := CheckRecord(k, v, &f)
	if err != nil {
		return err
	}
	l.store.rev = max(l.store.rev, rev.Main)
	if len(v) == 0 {
		return nil
	}
	kv := wire.KV(wire.BytesString(v))
	if tomb && !kv.IsTombstone() {
		kv, f = wire.Tombstone(f.Key), wire.Fields{Key: f.Key}
	}
	if len(l.bytes)+len(kv) > l.store.opts.chunk {
		l.endChunk()
	}
	from := len(l.bytes)
	if from+len(kv) > cap(l.bytes) { // append would grow in many small steps
		l.bytes = slices.Grow(l.bytes, min(3*from, l.store.opts.chunk-from))
	}
	s := l.store
	one := loaded{version: version{rev.Main, int32(rev.Sub), tomb}, from: from}
	if s.records.bytes[evictable] >= l.room {
		one.evicted = s.records.dropValue(&f)
		l.bytes = wire.AppendKV(l.bytes, &f)
	} else {
		l.bytes = append(l.bytes, kv...)
	}
	one.to, one.class = len(l.bytes), s.records.classOf(len(f.Value))
	l.chunk = append(l.chunk, one)
	s.unsaved += int64(effort(len(v)))
	return nil
}

// record returns record n of the chunk. It is valid until the chunk ends.
func (l *loader) record(n int) wire.KV {
	return wire.KV(wire.BytesString(l.bytes[l.chunk[n].from:l.chunk[n].to]))
}

// endChunk makes a run of the chunk.
func (l *loader) endChunk() {
	if len(l.chunk) == 0 {
		return
	}
	l.sort()
	items := make([]item, 0, len(l.order))
	for rest := l.order; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].head == rest[0].head && l.compare(rest[n], rest[0]) == 0 {
			n++
		}
		items = append(items, l.item(rest[:n]))
		rest = rest[n:]
	}
	if len(items) < cap(items)/2 {
		items = slices.Clone(items)
	}
	l.chunk, l.bytes = l.chunk[:0], l.bytes[:0]
	l.runs = append(l.runs, run{items, items[0].kv.Key(), len(l.runs)})
	if l.unmerged > max(l.store.opts.unmerged, l.merged/2) {
		l.merge()
	}
}

// item makes the item of a key from its records in the chunk. It copies only the newest record into
// the arena.
func (l *loader) item(records []place) item {
	last := len(records) - 1
	newest := &l.chunk[records[last].n]
	rev := newest.rev()
	r := l.store.records.copy(l.record(records[last].n), newest.class,
		header{sub: uint32(rev.Sub), evicted: newest.evicted})
	l.unmerged += len(r.kv)
	if last == 0 {
		return item{}.successor(r, rev)
	}
	h := &history{rev: rev, older: make([]version, last)}
	for i := range h.older {
		h.older[i] = l.chunk[records[i].n].version
	}
	return item{r, h}
}

// merge makes one run of all runs, which frees the records that are replaced.
func (l *loader) merge() {
	n := 0
	for _, r := range l.runs {
		n += len(r.items)
	}
	items := make([]item, 0, n)
	l.merged, l.unmerged = 0, 0
	for m := newMerger(l.store.records.release, l.runs); m.more(); {
		it := m.next()
		items = append(items, it)
		l.merged += len(it.kv)
	}
	l.runs = []run{{items: items, key: items[0].kv.Key()}}
}

// place stands for a record while the chunk is sorted.
type place struct {
	head uint64 // eight bytes of the key, behind the prefix that all keys of the chunk have
	n    int    // number of the record in the chunk
}

func (l *loader) compare(a, b place) int {
	return strings.Compare(l.record(a.n).Key(), l.record(b.n).Key())
}

// sort orders the records of the chunk by key, and by revision for the same key.
func (l *loader) sort() {
	prefix := l.record(0).Key()
	for n := range l.chunk {
		if key := l.record(n).Key(); !strings.HasPrefix(key, prefix) {
			prefix = prefix[:commonPrefix(prefix, key)]
		}
	}
	l.order = l.order[:0]
	for n := range l.chunk {
		l.order = append(l.order, place{headOf(l.record(n).Key()[len(prefix):]), n})
	}
	l.sortByHead()
	for rest := l.order; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].head == rest[0].head {
			n++
		}
		if n > 1 {
			slices.SortFunc(rest[:n], func(a, b place) int {
				return cmp.Or(l.compare(a, b), a.n-b.n)
			})
		}
		rest = rest[n:]
	}
}

// sortByHead is a radix sort. It skips the bytes that are the same in all heads.
func (l *loader) sortByHead() {
	var differ uint64
	for _, p := range l.order {
		differ |= p.head ^ l.order[0].head
	}
	l.spare = slices.Grow(l.spare[:0], len(l.order))[:len(l.order)]
	for shift := 0; shift < 64; shift += 8 {
		if byte(differ>>shift) == 0 {
			continue
		}
		var next [256]int // for each value of the byte: first its count, then its next position
		for _, p := range l.order {
			next[byte(p.head>>shift)]++
		}
		sum := 0
		for i, count := range next {
			next[i], sum = sum, sum+count
		}
		for _, p := range l.order {
			b := byte(p.head >> shift)
			l.spare[next[b]] = p
			next[b]++
		}
		l.order, l.spare = l.spare, l.order
	}
}

func commonPrefix(a, b string) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}
