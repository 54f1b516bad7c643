package mvcc

import (
	"math"
	"slices"
	"strings"
)

// run has the items of records with consecutive revisions, sorted by key.
type run struct {
	items []item // never empty
	key   string // of items[0]
	age   int    // a run with later revisions has a higher number
}

func (r *run) before(o *run) bool {
	c := strings.Compare(r.key, o.key)
	return c < 0 || c == 0 && r.age < o.age
}

// merger returns one item for each key of some runs, in ascending order. It releases the records
// that a later run replaces.
type merger struct {
	records *arena
	heap    []run
}

func newMerger(records *arena, runs []run) *merger {
	for i := len(runs)/2 - 1; i >= 0; i-- {
		siftDown(runs, i)
	}
	return &merger{records, runs}
}

func (m *merger) more() bool  { return len(m.heap) > 0 }
func (m *merger) key() string { return m.heap[0].key }

func (m *merger) next() item {
	key := m.key()
	it := m.pop()
	for m.more() && m.key() == key {
		it = m.join(it, math.MaxInt64, m.pop())
	}
	return it
}

func (m *merger) pop() item {
	r := &m.heap[0]
	it := r.items[0]
	if r.items = r.items[1:]; len(r.items) > 0 {
		r.key = r.items[0].kv.Key()
	} else {
		*r, m.heap = m.heap[len(m.heap)-1], m.heap[:len(m.heap)-1]
	}
	siftDown(m.heap, 0)
	return it
}

// join returns an item with the versions of old up to revision rev, and all versions of later.
func (m *merger) join(old item, rev int64, later item) item {
	it := old.successor(later.kv, later.rev())
	h := it.hist
	for n := len(h.older); n > 0 && h.older[n-1].main > rev; n-- {
		h.older = h.older[:n-1]
	}
	if later.hist != nil {
		h.older = append(h.older, later.hist.older...)
	}
	m.records.release(old.kv)
	return it
}

// siftDown moves run i to its place in a binary heap.
func siftDown(heap []run, i int) {
	for c := 2*i + 1; c < len(heap); c = 2*i + 1 {
		if c+1 < len(heap) && heap[c+1].before(&heap[c]) {
			c++
		}
		if !heap[c].before(&heap[i]) {
			return
		}
		heap[i], heap[c] = heap[c], heap[i]
		i = c
	}
}

// builtFill is the number of elements in the nodes of a loaded index. The rest of a node is free
// for new keys.
const builtFill = maxLeaf - 2

// builder makes an index of items that come in ascending order.
type builder struct {
	tree  *tree
	level []*node // the leaves
}

func (b *builder) add(it item, w weight) {
	if n := len(b.level); n == 0 || len(b.level[n-1].items) == builtFill {
		b.level = append(b.level, &node{epoch: b.tree.epoch, items: make([]item, 0, builtFill)})
	}
	leaf := b.level[len(b.level)-1]
	leaf.tags[len(leaf.items)] = tagOf(it.kv.Key())
	leaf.items = append(leaf.items, it)
	leaf.add(w)
}

// finish makes the inner nodes, and gives the tree its root.
func (b *builder) finish() {
	for len(b.level) > 1 {
		var above []*node
		for children := range slices.Chunk(b.level, builtFill) {
			n := &node{epoch: b.tree.epoch, keys: make([]string, 0, len(children)-1),
				children: append(make([]*node, 0, maxInner+1), children...)}
			for i, c := range children {
				n.add(c.weight)
				if i > 0 {
					n.keys = append(n.keys, strings.Clone(c.firstKey()))
				}
			}
			above = append(above, n)
		}
		b.level = above
	}
	if len(b.level) == 1 {
		b.tree.root = b.level[0]
	}
}

func (n *node) firstKey() string {
	for !n.leaf() {
		n = n.children[0]
	}
	return n.items[0].kv.Key()
}
