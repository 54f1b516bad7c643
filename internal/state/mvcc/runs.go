package mvcc

import (
	"sort"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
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

// within returns the parts of runs that have the keys of r.
func within(runs []run, r wire.Range) (parts []run) {
	for _, x := range runs {
		from := func(key string) int {
			return sort.Search(len(x.items), func(i int) bool { return x.items[i].kv.Key() >= key })
		}
		if r.Hi != "" {
			x.items = x.items[:from(r.Hi)]
		}
		if items := x.items[from(r.Lo):]; len(items) > 0 {
			parts = append(parts, run{items, items[0].kv.Key(), x.age})
		}
	}
	return parts
}

// merger returns one item for each key of some runs, in ascending order. It releases the records
// that a later run replaces.
type merger struct {
	release func(record)
	heap    []run
}

func newMerger(release func(record), runs []run) *merger {
	for i := len(runs)/2 - 1; i >= 0; i-- {
		siftDown(runs, i)
	}
	return &merger{release, runs}
}

func (m *merger) more() bool  { return len(m.heap) > 0 }
func (m *merger) key() string { return m.heap[0].key }

// compare compares the next key with another one. The end is above all keys.
func (m *merger) compare(key string) int {
	if !m.more() {
		return 1
	}
	return strings.Compare(m.key(), key)
}

func (m *merger) next() item {
	key := m.key()
	it := m.pop()
	for m.more() && m.key() == key {
		old := it.record
		it = join(it, m.pop())
		m.release(old)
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

// join returns an item with the versions of old and later.
func join(old, later item) item {
	h := old.hist.versions()
	for _, v := range old.recent() {
		h = append(h, v.unpack())
	}
	h = append(h, old.newest())
	return item{later.record, append(h, later.hist.versions()...).orNil()}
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
