package watch

import (
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A page ends at pageBytes, or after pageSteps steps of catchUpRevs. It also ends when ownBytes
	// are in the range of its first reader, which cannot take much more in one step.
	pageBytes = 4 << 20
	pageSteps = 16
	ownBytes  = 512 << 10
	// A page ends before a revision that would take it beyond maxPageBytes. Each stream reads such
	// a revision by itself, and keeps only its encoded events.
	maxPageBytes = 2 * pageBytes
	// sharedPages and sharedBytes bound the pages that are kept, but the newest one always stays.
	sharedPages = 256
	sharedBytes = 32 << 20
	perChange   = 64 // bytes beside the record
	// From sharedFrom streams on, one page with all keys is cheaper than a page for each stream.
	sharedFrom = 4
	// A read with longRead changes has taken some milliseconds. It may be in a large deletion.
	longRead = 16384
)

// history reads old changes for watchers that are behind. After a restart or a broken network, many
// streams read the same revisions. Then they share pages with the changes of all keys, and only one
// of them reads the database at a time.
type history struct {
	mu      sync.Mutex
	streams int    // that are behind
	pages   []page // the newest last
	origin  any    // the database of the pages
	// longReads is a semaphore. A read takes it after longRead changes, so that long reads leave
	// processors for other requests.
	longReads chan struct{}
	// shortReads is the semaphore of all other reads. Each one holds records and their blocks.
	shortReads chan struct{}
}

func newHistory(processors int) *history {
	return &history{longReads: make(chan struct{}, max(processors/2, 1)),
		shortReads: make(chan struct{}, processors)}
}

// page has all changes from revision from on, and before next.
type page struct {
	from    int64
	next    int64
	changes []wire.Change
	byKey   []keyAt // of all changes, sorted
	bytes   int
	large   bool // the page only notes that revision from is too large for a page
}

// keyAt is the key of a change, and its position in the page.
type keyAt struct {
	key string
	at  int
}

// count adds to the number of streams that are behind.
func (h *history) count(more int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streams += more; h.streams < sharedFrom {
		h.pages = nil
	}
}

// read is like View.History. fn must not wait for a client.
func (h *history) read(
	v mvcc.View, r wire.Range, from, to int64, prev bool, fn func(wire.Change) bool,
) (next int64, err error) {
	var p page
	if from <= to && v.ScansHistory(r) {
		if p, err = h.page(v, r, from); err != nil {
			return 0, err
		}
	}
	h.inTurns(fn, func(fn func(wire.Change) bool) {
		if p.next > from && !p.large {
			next, err = v.Select(p.candidates(r, from), r, min(to, p.next-1), prev, fn)
		} else {
			next, err = v.History(r, from, to, catchUpRevs, prev, fn)
		}
	})
	return next, err
}

// inTurns runs a read that calls fn. After longRead changes, the read waits for its turn.
func (h *history) inTurns(fn func(wire.Change) bool, read func(fn func(wire.Change) bool)) {
	changes := 0
	h.shortReads <- struct{}{}
	read(func(c wire.Change) bool {
		if changes++; changes == longRead {
			<-h.shortReads
			h.longReads <- struct{}{}
		}
		return fn(c)
	})
	if changes >= longRead {
		<-h.longReads
	} else {
		<-h.shortReads
	}
}

// candidates returns changes from revision from on, in order. All changes in r are among them.
func (p *page) candidates(r wire.Range, from int64) []wire.Change {
	first := sort.Search(len(p.changes), func(i int) bool { return p.changes[i].Rev.Main >= from })
	keys := p.byKey[sort.Search(len(p.byKey), func(i int) bool { return p.byKey[i].key >= r.Lo }):]
	keys = keys[:sort.Search(len(keys), func(i int) bool { return !r.Contains(keys[i].key) })]
	if len(keys) > len(p.changes)/8 { // to sort so many takes longer than to look at all
		return p.changes[first:]
	}
	places := make([]int, 0, len(keys))
	for _, k := range keys {
		if k.at >= first {
			places = append(places, k.at)
		}
	}
	slices.Sort(places)
	some := make([]wire.Change, len(places))
	for i, at := range places {
		some[i] = p.changes[at]
	}
	return some
}

// page returns a page with revision from, or an empty one if too few streams are behind.
func (h *history) page(v mvcc.View, r wire.Range, from int64) (p page, err error) {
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
	if err = p.fill(v, r); err != nil {
		return page{}, err
	}
	if p.next == from && from <= v.Rev() { // so that other streams do not try it again
		p = page{from: from, next: from + 1, large: true}
	}
	kept := int(min(sharedBytes, v.MaxAnswer()/4))
	for i, sum := len(h.pages)-1, p.bytes; i >= 0; i-- {
		if sum += h.pages[i].bytes; sum > kept || len(h.pages)-i == sharedPages {
			h.pages = slices.Delete(h.pages, 0, i+1)
			break
		}
	}
	h.pages = append(h.pages, p)
	return p, nil
}

// fill reads the changes of a page whose first reader watches r.
func (p *page) fill(v mvcc.View, r wire.Range) error {
	own := 0
	add := func(c wire.Change) bool {
		if p.bytes += perChange + len(c.KV); r.Contains(c.KV.Key()) {
			own += len(c.KV)
		}
		p.changes = append(p.changes, c)
		return p.bytes < maxPageBytes
	}
	p.next = p.from
	for range pageSteps {
		next, err := v.History(wire.Range{}, p.next, v.Rev(), catchUpRevs, false, add)
		if err != nil {
			return err
		}
		if p.next = next; next > v.Rev() || own >= ownBytes || p.bytes >= pageBytes {
			break
		}
	}
	n := len(p.changes)
	for ; n > 0 && p.changes[n-1].Rev.Main >= p.next; n-- { // of a revision that is too large
		p.bytes -= perChange + len(p.changes[n-1].KV)
	}
	p.changes = slices.Clone(p.changes[:n])
	p.byKey = make([]keyAt, len(p.changes))
	for i := range p.changes {
		p.byKey[i] = keyAt{p.changes[i].KV.Key(), i}
	}
	slices.SortFunc(p.byKey, func(a, b keyAt) int { return strings.Compare(a.key, b.key) })
	return nil
}
