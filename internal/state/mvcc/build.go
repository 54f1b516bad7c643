package mvcc

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// builtFill is the number of elements in the nodes of a loaded index. The rest of a node is free
// for new keys.
const builtFill = maxLeaf - 2

// part makes the index of a range of keys, from its leaves upwards. Parts share nothing that they
// change, so they can be made at the same time.
type part struct {
	section
	epoch    uint64
	records  arena     // of the keys from the saved index
	replaced []wire.KV // records of the runs that the store has to release
	level    []*node   // the highest nodes so far
	stored   int64
	ages     ages
	leased   []Entry
	err      error
}

// build makes the index from a saved one and the runs. It returns the sum of all parts.
func (s *Store) build(saved savedIndex, runs []run) (*part, error) {
	sections, err := saved.sections(s.eng, s.opts.partChunks)
	if err != nil {
		return nil, err
	}
	parts := make([]part, len(sections))
	empty := part{epoch: s.index.epoch}
	empty.ages.shift = uint(bits.Len64(uint64(s.rev) / uint64(len(empty.ages.bytes))))
	s.opts.Parallel(len(parts), func(i int) {
		p := &parts[i]
		*p = empty
		p.section, p.records = sections[i], newArena(s.opts.Memory)
		if p.err = p.fill(s, saved, within(runs, p.keys)); len(parts) > 1 {
			p.rise()
		}
	})
	all := empty
	shifts := make([]uint32, len(parts))
	for i := range parts {
		p := &parts[i]
		if p.err != nil {
			return nil, p.err
		}
		shifts[i] = s.records.adopt(&p.records)
		all.add(p)
	}
	s.opts.Parallel(len(parts), func(i int) { parts[i].records.renumber(shifts[i]) })
	for _, kv := range all.replaced {
		s.records.release(kv)
	}
	for len(all.level) > 1 {
		all.rise()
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
	for i, n := range next.ages.bytes {
		p.ages.bytes[i] += n
	}
}

// fill makes the leaves. It merges the section of the saved index and the runs.
func (p *part) fill(s *Store, saved savedIndex, runs []run) error {
	later := newMerger(func(kv wire.KV) { p.replaced = append(p.replaced, kv) }, runs)
	emit := func(it item) {
		f := it.kv.Fields()
		p.emit(it, &f)
	}
	err := saved.each(s.eng, p.section, &p.records, func(it item, f *wire.Fields) bool {
		for later.more() && later.key() < f.Key {
			emit(later.next())
		}
		switch {
		case later.more() && later.key() == f.Key:
			emit(join(it, saved.rev, later.next()))
			p.records.release(it.kv)
		case f.ModRevision > saved.rev || it.hist != nil && it.hist.rev.Main > saved.rev:
			return false // its record is missing
		default:
			p.emit(it, f)
		}
		return true
	})
	for err == nil && later.more() {
		emit(later.next())
	}
	return err
}

// emit adds the item of the next key. f has the fields of its record.
func (p *part) emit(it item, f *wire.Fields) {
	if n := len(p.level); n == 0 || len(p.level[n-1].items) == builtFill {
		p.level = append(p.level, &node{epoch: p.epoch, items: make([]item, 0, builtFill)})
	}
	leaf := p.level[len(p.level)-1]
	leaf.tags[len(leaf.items)] = tagOf(f.Key)
	leaf.items = append(leaf.items, it)
	if p.stored++; it.hist != nil {
		p.stored += int64(len(it.hist.older))
	}
	if !it.live() {
		return
	}
	evicted := evictedOf(it.kv)
	leaf.add(weigh(len(f.Key), len(f.Value)+evicted, f.LeaseID))
	if evicted > 0 {
		p.ages.add(max(f.ModRevision, 0), len(it.kv)+evicted)
	}
	if f.LeaseID != 0 {
		p.leased = append(p.leased, Entry(it.kv))
	}
}

// rise makes the next level of inner nodes.
func (p *part) rise() {
	var above []*node
	var keys []string
	for children := range slices.Chunk(p.level, builtFill) {
		n := &node{epoch: p.epoch, children: append(make([]*node, 0, maxInner+1), children...)}
		keys = keys[:0]
		for i, c := range children {
			n.add(c.weight)
			if i > 0 {
				keys = append(keys, strings.Clone(c.firstKey()))
			}
		}
		n.separators = newSeparators(keys)
		above = append(above, n)
	}
	p.level = above
}

func (n *node) firstKey() string {
	for !n.leaf() {
		n = n.children[0]
	}
	return n.items[0].kv.Key()
}
