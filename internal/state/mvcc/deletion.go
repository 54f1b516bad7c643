package mvcc

import (
	"iter"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A large deletion takes effect at once, but does not visit its keys. It replaces each subtree
// within its range by a mark, which looks like an empty leaf. Sweep later turns the marks into
// tombstones. A reader of history, or a writer, that comes to a mark first does that itself. The
// engine gets the tombstones from the index as it was before the deletion.

// mark says that all keys of a subtree are deleted.
type mark struct {
	node
	was   *node    // the subtree before the deletion
	first wire.Rev // of the tombstone of its first live key; the others follow in order
}

// maxUnswept bounds Store.unswept. Further deletions visit their keys.
const maxUnswept = 1024

// A deletion of at most Options.LargeDeletion/smallPart keys always visits them. It covers
// few whole leaves, so marks would save little.
const smallPart = 16

// isLarge reports whether the next deletion, which has n keys, should mark them.
func (s *Store) isLarge(n int) bool {
	large := s.opts.LargeDeletion
	return n > max(1, large/smallPart) && s.visited+n >= large && len(s.unswept) < maxUnswept
}

// deleteLarge is Delete for a range with many live keys.
func (s *Store) deleteLarge(b engine.Batch, r wire.Range, keys int) {
	before, first := s.index.freeze(), wire.Rev{Main: s.rev + 1, Sub: s.sub}
	if s.beforeLarge.node == nil {
		s.beforeLarge = before
	}
	next := first
	s.index.marked += keys
	s.index.root = s.index.markRange(before.node, wire.Range{}, r, &next)
	s.sub = next.Sub
	s.unswept = append(s.unswept, r)

	changes := before.deletions(r, first)
	b.SetAll(engine.Key, func(yield func(key, value []byte) bool) {
		var key []byte
		for c := range changes {
			if key = wire.AppendRevKey(key[:0], c.Rev, true); !yield(key, c.KV.Bytes()) {
				return
			}
		}
	})
	s.changes = append(s.changes, wire.Change{Rev: first,
		Many: &wire.Deletion{Range: r, Keys: keys, Changes: changes}})
	s.journal.skip = true
	s.countRecords(keys, keys)
}

// DeleteKeys deletes keys. They must be live, and in ascending order: otherwise it can delete other
// keys. It reads all of them before it changes anything, and keeps none. Many keys that follow each
// other in the keyspace are one large deletion.
func (s *Store) DeleteKeys(b engine.Batch, keys iter.Seq[string]) {
	var ranges []wire.Range
	var group []string
	for k := range keys {
		s.addWritten(s.rev, k) // the ranges depend on the Options
		if group = append(group, k); len(group) == s.opts.LargeDeletion {
			ranges, group = s.addRanges(ranges, group), group[:0]
		}
	}
	ranges = s.addRanges(ranges, group)
	s.changes = slices.Grow(s.changes, len(ranges))
	for _, r := range ranges {
		s.deleteRange(b, r)
	}
}

// smallestGroup is the number of keys that addRanges does not divide any further.
const smallestGroup = 16

// addRanges appends ranges that have no live keys but the given ones. It joins neighbours. If other
// keys lie between the given ones, it divides them into halves.
func (s *Store) addRanges(ranges []wire.Range, keys []string) []wire.Range {
	if len(keys) == 0 {
		return ranges
	}
	index := s.index.peek()
	r := wire.Range{Lo: strings.Clone(keys[0]), Hi: wire.One(keys[len(keys)-1]).Hi}
	if len(keys) > 1 && index.count(r) != len(keys) {
		if half := len(keys) / 2; len(keys) > smallestGroup {
			return s.addRanges(s.addRanges(ranges, keys[:half]), keys[half:])
		}
		for _, k := range keys {
			ranges = append(ranges, wire.One(k))
		}
		return ranges
	}
	if n := len(ranges); n > 0 && index.count(wire.Range{Lo: ranges[n-1].Hi, Hi: r.Lo}) == 0 {
		ranges[n-1].Hi = r.Hi
		return ranges
	}
	return append(ranges, r)
}

// deletions returns the changes that delete the live keys of r. n must be frozen.
func (n subtree) deletions(r wire.Range, first wire.Rev) iter.Seq[wire.Change] {
	return func(yield func(wire.Change) bool) {
		next := first
		View{root: n}.Each(r, func(e Entry) bool {
			c := wire.Change{Rev: next, KV: wire.Tombstone(e.Key())}
			next.Sub++
			c.Prev, c.PrevEvicted = asPrev(wire.KV(e))
			return yield(c)
		})
	}
}

// boundsOf returns the range that child i covers, if n covers bounds.
func (n *inner) boundsOf(i int, bounds wire.Range) wire.Range {
	if i > 0 {
		bounds.Lo = n.key(i - 1)
	}
	if i < len(n.children)-1 {
		bounds.Hi = n.key(i)
	}
	return bounds
}

// markRange returns the frozen node n, which covers bounds, without the live keys of r. It takes
// the revisions of their tombstones from next.
func (t *tree) markRange(n *node, bounds, r wire.Range, next *wire.Rev) *node {
	switch {
	case n.live == 0 || !bounds.Overlaps(r):
		return n
	case bounds.Intersect(r) == bounds:
		marked := newMark(n, *next)
		next.Sub += int64(n.live)
		return marked
	}
	return t.markBelow(n, bounds, r, next)
}

// markBelow is markRange for each element of n.
func (t *tree) markBelow(n *node, bounds, r wire.Range, next *wire.Rev) *node {
	n = n.clone(t.epoch)
	if in := n.inner(); in != nil {
		for i, c := range in.children {
			in.children[i] = t.markRange(c, in.boundsOf(i, bounds), r, next)
		}
		return in.sum()
	}
	t.deleteInLeaf(&n, r, func(it item) item {
		it = t.deleted(it, *next)
		next.Sub++
		t.marked--
		return it
	})
	return n
}

// deleted returns a live item after the deletion of its key. It detaches the key from its lease.
func (t *tree) deleted(it item, rev wire.Rev) item {
	if lease := it.kv.LeaseID(); lease != 0 {
		t.leases.Detach(lease, it.kv.Key())
	}
	t.records.release(it.record)
	return t.records.make(&wire.Fields{Key: it.kv.Key()}, header{sub: uint32(rev.Sub)},
		new(it.pastOfDeletion(rev.Main)))
}

// unmark returns the node that a mark stands for: with tombstones, or with marks as its children.
func (t *tree) unmark(m *mark) *node {
	next := m.first
	return t.markBelow(m.was, wire.Range{}, wire.Range{}, &next)
}

// asDeleted is tree.deleted for a reader. It changes nothing that others use, and its tombstone is
// in no arena.
func (it item) asDeleted(rev wire.Rev) item {
	it.hist = slices.Clip(it.hist.versions()).orNil() // only the writer may append in place
	return outsideArena(wire.Tombstone(it.kv.Key()), rev.Sub, new(it.pastOfDeletion(rev.Main)))
}

// beforeMark returns the subtree that a mark has replaced, and the revision of the first tombstone
// from a key on.
func (n subtree) beforeMark(key string) (subtree, wire.Rev) {
	was, rev := subtree{n.mark().was, n.dir}, n.mark().first
	rev.Sub += int64(was.rank(key))
	return was, rev
}

// getMarked is get for a mark.
func (n subtree) getMarked(key string) (item, bool) {
	was, rev := n.beforeMark(key)
	it, ok := was.get(key)
	if ok && it.live() {
		it = it.asDeleted(rev)
	}
	return it, ok
}

// ascendMark is ascend for a mark, with its deleted keys.
func (n subtree) ascendMark(r wire.Range, fn func(item) bool) bool {
	was, next := n.beforeMark(r.Lo)
	return was.ascend(r, false, func(it item) bool {
		if it.live() {
			it = it.asDeleted(next)
			next.Sub++
		}
		return fn(it)
	})
}

// Sweeping reports whether Sweep has something to do.
func (s *Store) Sweeping() bool { return len(s.unswept) > 0 }

// Sweep makes tombstones of about n keys of large deletions, which frees their values.
func (s *Store) Sweep(n int) {
	for ; n > 0 && s.Sweeping(); n -= maxLeaf {
		r := &s.unswept[0]
		if r.Lo = s.index.ownLeaf(r.Lo).Hi; r.Lo == "" || r.Empty() {
			s.unswept = slices.Delete(s.unswept, 0, 1)
		}
	}
}

// ownLeaf removes the marks on the way to the leaf of a key. It returns the range of that leaf.
func (t *tree) ownLeaf(key string) (bounds wire.Range) {
	for n := t.own(&t.root).inner(); n != nil; {
		i := n.child(key)
		bounds = n.boundsOf(i, bounds)
		n = t.own(&n.children[i]).inner()
	}
	return bounds
}
