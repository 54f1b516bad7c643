package mvcc

import (
	"math/bits"
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// builtFill is the number of elements in the nodes of a loaded index. The rest of a node is free
// for new keys.
const builtFill = maxLeaf - 2

// part makes the index of a range of keys, from its leaves upwards. Parts share nothing that they
// change, so they can be made at the same time.
type part struct {
	section
	epoch     uint64
	records   arena       // of the keys from the saved index
	shift     uint32      // what the store has added to the numbers of its slabs
	replaced  []record    // records of the runs that the store has to release
	shortened []shortened // items of the runs whose oldest versions the store has to forget
	finished  int64       // the compaction whose versions are left out
	exact     bool        // the runs are exactly the records of the engine; all of them stay
	leftovers bool        // as in Store
	level     []*node     // the highest nodes so far
	stored    int64
	ages      ages
	leased    []Entry
	err       error
}

// shortened has the arguments of arena.forget.
type shortened struct {
	item     item
	versions int
}

// build makes the index from a saved one and the runs. It returns the sum of all parts.
func (s *Store) build(saved savedIndex, runs []run) (*part, error) {
	sections, err := saved.sections(s.eng, s.opts.partChunks)
	if err != nil {
		return nil, err
	}
	parts := make([]part, len(sections))
	empty := part{epoch: s.index.epoch, finished: s.finished, exact: saved.rev == 0}
	empty.ages.shift = uint(bits.Len64(uint64(s.rev) / uint64(len(empty.ages.bytes))))
	s.opts.Parallel(len(parts), func(i int) {
		p := &parts[i]
		*p = empty
		p.section, p.records = sections[i], newArena(s.opts.Memory)
		p.err = p.fill(s, saved, within(runs, p.keys))
	})
	for i := range parts {
		p := &parts[i]
		if p.err != nil {
			return nil, p.err
		}
		p.shift = s.records.adopt(&p.records)
	}
	s.opts.Parallel(len(parts), func(i int) {
		if parts[i].renumber(); len(parts) > 1 {
			parts[i].rise(s.index.dir())
		}
	})
	all := empty
	for i := range parts {
		all.add(&parts[i])
		for _, x := range parts[i].shortened {
			s.records.forget(x.item, x.versions)
		}
	}
	for _, r := range all.replaced {
		s.records.release(r)
	}
	for len(all.level) > 1 {
		all.rise(s.index.dir())
	}
	if len(all.level) == 1 {
		s.index.root = all.level[0]
	}
	return &all, nil
}

// add appends the part with the next keys.
func (p *part) add(next *part) {
	p.replaced = append(p.replaced, next.replaced...)
	p.level = append(p.level, next.level...)
	p.leased = append(p.leased, next.leased...)
	p.stored += next.stored
	p.leftovers = p.leftovers || next.leftovers
	for i, n := range next.ages.bytes {
		p.ages.bytes[i] += n
	}
}

// fill makes the leaves. It merges the section of the saved index and the runs.
func (p *part) fill(s *Store, saved savedIndex, runs []run) error {
	later := newMerger(func(r record) { p.replaced = append(p.replaced, r) }, runs)
	err := saved.each(s.eng, p.section, &p.records, func(it item, f *wire.Fields) bool {
		order := later.compare(f.Key)
		for ; order < 0; order = later.compare(f.Key) {
			p.emitLater(later.next())
		}
		switch {
		case order == 0:
			p.emitLater(join(it, saved.rev, later.next()))
			p.records.release(it.record)
		case f.ModRevision > saved.rev || f.IsTombstone() && deletedAt(it.kv) > saved.rev:
			return false // its record is missing
		default:
			p.emitSaved(it, f)
		}
		return true
	})
	for err == nil && later.more() {
		p.emitLater(later.next())
	}
	return err
}

// emitSaved is emit for an item of the saved index. It leaves out what compactions have removed.
func (p *part) emitSaved(it item, f *wire.Fields) {
	if it.olderCount() > 0 || f.IsTombstone() {
		n, keep := it.superfluous(p.finished)
		if !keep {
			p.records.release(it.record)
			return
		}
		it = p.records.forget(it, n)
	}
	it.ref.slab |= ofPart
	p.emit(it, f)
}

// emitLater is emitSaved for an item of the runs. All parts share the arena of the runs, so
// emitLater only notes what the store has to free.
func (p *part) emitLater(it item) {
	switch n, keep := it.superfluous(p.finished); {
	case p.exact:
		p.leftovers = p.leftovers || n > 0 || !keep
	case !keep:
		p.replaced = append(p.replaced, it.record)
		return
	case n > 0:
		p.shortened = append(p.shortened, shortened{it, n})
		it = it.without(n)
	}
	p.emit(it, new(it.kv.Fields()))
}

// ofPart is a bit in the slab number of a ref: the record is in the arena of the part.
const ofPart = 1 << 31

// renumber changes the refs in the leaves after the store has adopted the arena of the part.
func (p *part) renumber() {
	for _, n := range p.level {
		leaf := n.leaf()
		for i := range leaf.used {
			if r := &leaf.refs[i]; r.slab&ofPart != 0 {
				r.slab += p.shift - ofPart
			}
		}
	}
}

// emit adds the item of the next key. f has the fields of its record.
func (p *part) emit(it item, f *wire.Fields) {
	if n := len(p.level); n == 0 || p.level[n-1].leaf().used == builtFill {
		p.level = append(p.level, &newLeaf(p.epoch, false).node)
	}
	leaf := p.level[len(p.level)-1].leaf()
	if leaf.push(tagOf(f.Key), it.ref); it.hist != nil {
		leaf = leaf.setHist(leaf.used-1, it.hist)
		p.level[len(p.level)-1] = &leaf.node
	}
	p.stored += int64(1 + it.olderCount())
	if f.IsTombstone() {
		return
	}
	evicted := evictedOf(it.kv)
	leaf.add(weigh(len(f.Key), len(f.Value)+evicted))
	if evicted > 0 {
		p.ages.add(max(f.ModRevision, 0), preambleSize(it.ref.recent(), false)+len(it.kv)+evicted)
	}
	if f.LeaseID != 0 {
		p.leased = append(p.leased, Entry(it.kv))
	}
}

// rise makes the next level of inner nodes.
func (p *part) rise(d directory) {
	var above []*node
	var keys []string
	for children := range slices.Chunk(p.level, builtFill) {
		keys = keys[:0]
		for _, c := range children[1:] {
			keys = append(keys, separatorOf(c.firstKey(d)))
		}
		above = append(above, newInner(p.epoch, newSeparators(keys...), children...).sum())
	}
	p.level = above
}

func (n *node) firstKey(d directory) string {
	for n.inner() != nil {
		n = n.inner().children[0]
	}
	return n.leaf().key(d, 0)
}
