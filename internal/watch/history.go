package watch

import (
	"slices"
	"sort"
	"sync"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// sharedPages and sharedBytes bound the pages that are kept, but the newest one always stays.
	sharedPages = 256
	sharedBytes = 32 << 20
	perChange   = 64 // bytes beside the record
	// From sharedFrom streams on, one page with all keys is cheaper than a page for each stream.
	sharedFrom = 4
)

// history reads old changes for watchers that are behind. After a restart or a broken network, many
// streams read the same revisions. Then they share pages with the changes of all keys, and only one
// of them reads the database at a time.
type history struct {
	mu      sync.Mutex
	streams int    // that are behind
	pages   []page // the newest last
	origin  any    // the database of the pages
}

// page has all changes from revision from on, and before next.
type page struct {
	from    int64
	next    int64
	changes []wire.Change
	bytes   int
}

// count adds to the number of streams that are behind.
func (h *history) count(more int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streams += more; h.streams < sharedFrom {
		h.pages = nil
	}
}

// read is like View.History.
func (h *history) read(v mvcc.View, r wire.Range, from, to int64, prev bool) (
	[]wire.Change, int64, error) {
	var p page
	if from <= to && v.ScansHistory(r) {
		var err error
		if p, err = h.page(v, from); err != nil {
			return nil, 0, err
		}
	}
	if p.next <= from {
		return v.History(r, from, to, catchUpRevs, prev)
	}
	first := sort.Search(len(p.changes), func(i int) bool { return p.changes[i].Rev.Main >= from })
	return v.Select(p.changes[first:], r, min(to, p.next-1), prev)
}

// page returns a page with revision from, or an empty one if too few streams are behind.
func (h *history) page(v mvcc.View, from int64) (p page, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streams < sharedFrom {
		return p, nil
	}
	if h.origin != v.Origin() {
		h.origin, h.pages = v.Origin(), nil
	}
	for _, p := range h.pages {
		if p.from <= from && from < p.next {
			return p, nil
		}
	}
	p.from = from
	p.changes, p.next, err = v.History(wire.Range{}, from, v.Rev(), catchUpRevs, false)
	if err != nil {
		return p, err
	}
	for i := range p.changes {
		p.bytes += perChange + len(p.changes[i].KV)
	}
	for i, sum := len(h.pages)-1, p.bytes; i >= 0; i-- {
		if sum += h.pages[i].bytes; sum > sharedBytes || len(h.pages)-i == sharedPages {
			h.pages = slices.Delete(h.pages, 0, i+1)
			break
		}
	}
	h.pages = append(h.pages, p)
	return p, nil
}
