package mvcc

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// loader reads the records of some revisions from the engine, and sorts each chunk of them by key.
// The index is built from these runs, so a start never has to search it. Loaders share nothing that
// they change, so they can work at the same time.
type loader struct {
	opts    Options
	room    int64    // bytes of values that may stay in memory
	saved   sections // those that were saved at the revision of the last record, or later
	records arena
	rev     int64 // of the last record
	counted int64 // effort and gap count the records after this revision, where the last save began
	effort  int64 // to read the records
	gap     bool  // it has read records that are not in the journal
	err     error

	chunk []loaded
	bytes []byte  // the records of chunk
	order []place // of chunk, after sort
	stub  []byte  // memory for add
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

// loadIndex makes the index, and attaches every live key to its lease.
func (s *Store) loadIndex(leases Leases) error {
	s.index, s.saved = newTree(&s.records, leases), findSaved(s.eng)
	all, err := s.buildFromSaved()
	if err != nil {
		if all, err = s.buildFromRecords(); err != nil {
			return err
		}
	}
	for len(all.level) > 1 {
		all.rise()
	}
	if len(all.level) == 1 {
		s.index.root = all.level[0]
	}
	for _, e := range all.leased {
		leases.Attach(e.LeaseID(), e.Key())
	}
	s.records, s.stored, s.made = all.records, all.stored, all.stored
	s.records.usage = s.usage
	s.FreeMemory(0)
	s.warming = s.firstWarming(&all.ages)
	return nil
}

// readBehind reads the records that are newer than the section of their key. It keeps no values
// that can be evicted: the index may need all memory. Warm reads them later.
func (s *Store) readBehind(saved sections) ([]run, error) {
	rev := saved[0].rev
	parts, err := s.divide(rev + 1)
	if err != nil {
		return nil, err
	}
	loaders := make([]*loader, len(parts))
	s.opts.Parallel(len(loaders), func(i int) {
		l := &loader{opts: s.opts, saved: saved, counted: saved[len(saved)-1].of.rev,
			records: s.opts.newArena()}
		l.opts.unmerged /= len(loaders)
		l.end(l.readJournal(s.eng, parts[i], s.compactRev))
		loaders[i] = l
	})
	return s.collect(rev, loaders...)
}

// collect returns the runs of loaders that have read everything after rev. It sets the revision of
// the store, and what the next save has to know.
func (s *Store) collect(rev int64, loaders ...*loader) (runs []run, err error) {
	s.rev, s.unsaved = rev, 0
	for _, l := range loaders {
		if l.err != nil {
			return nil, l.err
		}
		s.rev, s.unsaved = max(s.rev, l.rev), s.unsaved+l.effort
		s.journal.gap = s.journal.gap || l.gap
		for _, r := range l.runs {
			r.age = len(runs)
			runs = append(runs, r)
		}
	}
	return runs, nil
}

// end completes the runs. err is the result of the reading.
func (l *loader) end(err error) {
	l.endChunk()
	l.err, l.chunk, l.bytes, l.order, l.spare = err, nil, nil, nil, nil
}

// maxLoaders bounds the number of loaders.
const maxLoaders = 16

// revisions is a range of revisions.
type revisions struct {
	from int64
	to   int64 // the revision after the last one
}

// revisionKey returns a key of the engine between the records before rev and all others.
func revisionKey(rev int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(rev)) }

// divide splits the revisions from a given one on into ranges, one for each loader. It only
// estimates the last revision, so some ranges may be empty.
func (s *Store) divide(from int64) (parts []revisions, err error) {
	width := s.opts.partRevisions
	for ; width < (math.MaxInt64-from)/4; width *= 2 {
		more := false
		err := s.eng.Scan(engine.Key, revisionKey(from+width), nil, func(_, _ []byte) bool {
			more = true
			return false
		})
		if err != nil {
			return nil, err
		}
		if !more {
			break
		}
	}
	step := max(width/maxLoaders, s.opts.partRevisions)
	for n := int64(0); n < width; n += step {
		parts = append(parts, revisions{from + n, from + n + step})
	}
	parts[len(parts)-1].to = math.MaxInt64
	return parts, nil
}

// readRecords reads a range of the engine.
func (l *loader) readRecords(eng engine.Engine, from, to []byte) error {
	var bad error
	err := eng.Scan(engine.Key, from, to, func(k, v []byte) bool {
		bad = l.add(k, v)
		return bad == nil
	})
	return cmp.Or(err, bad)
}

// CheckRecord checks a pair of the space Key, as Open does, and sets f to its fields. An empty
// value has none: such a record only raises the revision. See Raise.
func CheckRecord(k, v []byte, f *wire.Fields) (rev wire.Rev, tomb bool, err error) {
	if rev, tomb, err = wire.ParseRevKey(k); err != nil {
		return rev, tomb, fmt.Errorf("mvcc: record %x: %w", k, err)
	}
	if uint64(rev.Sub) > math.MaxInt32 {
		return rev, tomb, fmt.Errorf("mvcc: record %x: the sub-revision is too high", k)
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
	l.rev, l.gap = max(l.rev, rev.Main), l.gap || rev.Main > l.counted
	if len(v) == 0 {
		return nil
	}
	kv := wire.KV(wire.BytesString(v))
	if tomb && !kv.IsTombstone() {
		kv, f = wire.Tombstone(f.Key), wire.Fields{Key: f.Key}
	}
	one := loaded{version: version{rev.Main, int32(rev.Sub), tomb}}
	if l.records.bytes[evictable] >= l.room {
		one.evicted = l.records.dropValue(&f)
		l.stub = wire.AppendKV(l.stub[:0], &f)
		kv = wire.KV(wire.BytesString(l.stub))
	}
	one.class = l.records.classOf(len(f.Value))
	l.keep(kv, one, len(v))
	return nil
}

// keep copies a record into the chunk, unless the saved index has it. It sets the position of one.
// read is the size of the record on the disk.
func (l *loader) keep(kv wire.KV, one loaded, read int) {
	if l.rev = max(l.rev, one.main); one.main > l.counted {
		l.effort += int64(effort(read))
	}
	if l.saved = l.saved.since(one.main); l.saved.contain(kv.Key()) {
		return
	}
	if len(l.bytes)+len(kv) > l.opts.chunk {
		l.endChunk()
	}
	one.from, one.to = len(l.bytes), len(l.bytes)+len(kv)
	if one.to > cap(l.bytes) { // append would grow in many small steps
		l.bytes = slices.Grow(l.bytes, min(3*one.from, l.opts.chunk-one.from))
	}
	if len(l.chunk) == cap(l.chunk) {
		l.chunk = slices.Grow(l.chunk, 2*len(l.chunk))
	}
	l.bytes, l.chunk = append(l.bytes, kv...), append(l.chunk, one)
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
	l.order = slices.Grow(l.order[:0], len(l.chunk))
	for n := range l.chunk {
		l.order = append(l.order, place{n: n})
	}
	l.sort(l.order, 0)
	items := make([]item, 0, len(l.order))
	for rest := l.order; len(rest) > 0; {
		if len(items)%touchRecords == 0 {
			l.touch(rest[:min(touchRecords, len(rest))])
		}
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
	if l.unmerged > max(l.opts.unmerged, l.merged/2) {
		l.merge()
	}
}

// touchRecords is about the number of cache misses that a processor serves at the same time.
const touchRecords = 32

// touch is leaf.touch for records of the chunk.
//
//go:noinline
func (l *loader) touch(records []place) (sum byte) {
	for _, p := range records {
		sum += l.bytes[l.chunk[p.n].from] + l.bytes[l.chunk[p.n].to-1]
	}
	return sum
}

// item makes the item of a key from its records in the chunk. It copies only the newest record into
// the arena.
func (l *loader) item(records []place) item {
	last := len(records) - 1
	newest := &l.chunk[records[last].n]
	p := past{deleted: newest.tombstone, main: newest.main}
	p.fill(last, func(i int) version { return l.chunk[records[i].n].version })
	it := l.records.copy(l.record(records[last].n), newest.class,
		header{sub: uint32(newest.sub), evicted: newest.evicted}, &p)
	l.unmerged += len(it.kv)
	return it
}

// merge makes one run of all runs, which frees the records that are replaced.
func (l *loader) merge() {
	n := 0
	for _, r := range l.runs {
		n += len(r.items)
	}
	items := make([]item, 0, n)
	l.merged, l.unmerged = 0, 0
	for m := newMerger(l.records.release, l.runs); m.more(); {
		it := m.next()
		items = append(items, it)
		l.merged += len(it.kv)
	}
	l.runs = []run{{items: items, key: items[0].kv.Key()}}
}

// place stands for a record while the chunk is sorted.
type place struct {
	head uint64 // eight bytes of the key, behind the prefix that all keys of the last sort have
	n    int    // number of the record in the chunk
}

func (l *loader) compare(a, b place) int {
	return strings.Compare(l.record(a.n).Key(), l.record(b.n).Key())
}

// If minRadix or more records have the same head, sort repeats with the next bytes of their keys.
// After maxHeads such passes, it compares the whole keys.
const (
	minRadix = 128
	maxHeads = 4
)

// sort orders records by key, and by revision for the same key. The input must be in the order of
// revisions. heads is the depth of the recursion.
func (l *loader) sort(order []place, heads int) {
	prefix := l.record(order[0].n).Key()
	for _, p := range order {
		if key := l.record(p.n).Key(); !strings.HasPrefix(key, prefix) {
			prefix = prefix[:wire.CommonPrefix(prefix, key)]
		}
	}
	for i, p := range order {
		order[i].head = headOf(l.record(p.n).Key()[len(prefix):])
	}
	l.sortByHead(order)
	for rest := order; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].head == rest[0].head {
			n++
		}
		if minRadix <= n && n < len(order) && heads+1 < maxHeads {
			l.sort(rest[:n], heads+1)
		} else if n > 1 {
			slices.SortFunc(rest[:n], func(a, b place) int {
				return cmp.Or(l.compare(a, b), a.n-b.n)
			})
		}
		rest = rest[n:]
	}
}

// sortByHead is a radix sort. It skips the bytes that are the same in all heads.
func (l *loader) sortByHead(order []place) {
	var differ uint64
	for _, p := range order {
		differ |= p.head ^ order[0].head
	}
	l.spare = slices.Grow(l.spare[:0], len(order))[:len(order)]
	from, to := order, l.spare
	for shift := 0; shift < 64; shift += 8 {
		if byte(differ>>shift) == 0 {
			continue
		}
		var next [256]int // for each value of the byte: first its count, then its next position
		for _, p := range from {
			next[byte(p.head>>shift)]++
		}
		sum := 0
		for i, count := range next {
			next[i], sum = sum, sum+count
		}
		for _, p := range from {
			b := byte(p.head >> shift)
			to[next[b]] = p
			next[b]++
		}
		from, to = to, from
	}
	copy(order, from)
}
