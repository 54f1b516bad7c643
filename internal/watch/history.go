package watch

import (
	"runtime"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A page gets no further revision from pageBytes on, or after pageSteps steps of catchUpRevs.
	pageBytes = 4 << 20
	pageSteps = 16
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
	writes  writeRate
}

// page has all changes from revision from on, and before next.
type page struct {
	from    int64
	next    int64
	changes []wire.Change
	byKey   []keyAt // of all changes, sorted
	bytes   int
	due     time.Time // its readers rest until then; zero if they need not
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

// read is like View.History. The watcher should not read more before due.
func (h *history) read(v mvcc.View, r wire.Range, from, to int64, prev bool) (
	changes []wire.Change, next int64, due time.Time, err error) {
	var p page
	if from <= to && v.ScansHistory(r) {
		if p, err = h.page(v, from); err != nil {
			return nil, 0, p.due, err
		}
	}
	if p.next > from {
		changes, next, err = v.Select(p.candidates(r, from), r, min(to, p.next-1), prev)
	} else {
		changes, next, err = v.History(r, from, to, catchUpRevs, prev)
	}
	return changes, next, p.due, err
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
	if p, err = readPage(v, from); err != nil {
		return p, err
	}
	if v.Rev()-p.next > farBehind {
		p.due = h.writes.due(p.next-p.from, v.Rev(), time.Now())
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

func readPage(v mvcc.View, from int64) (page, error) {
	p := page{from: from, next: from}
	var steps [][]wire.Change
	for len(steps) < pageSteps && p.bytes < pageBytes && p.next <= v.Rev() {
		changes, next, err := v.History(wire.Range{}, p.next, v.Rev(), catchUpRevs, false)
		if err != nil {
			return page{}, err
		}
		steps, p.next = append(steps, changes), next
		for i := range changes {
			p.bytes += perChange + len(changes[i].KV)
		}
	}
	p.changes = slices.Concat(steps...)
	p.byKey = make([]keyAt, len(p.changes))
	for i := range p.changes {
		p.byKey[i] = keyAt{p.changes[i].KV.Key(), i}
	}
	slices.SortFunc(p.byKey, func(a, b keyAt) int { return strings.Compare(a.key, b.key) })
	return p, nil
}

// Streams that share pages slow down while writers keep the member busy. All readers of a page go
// on at the same time, so they stay together. The rates are revisions in a second, for each
// processor.
const (
	farBehind  = 50_000 // revisions; a watcher that is closer does not slow down
	busyWrites = 2000   // the rate of writes from which the member is busy
	leastReads = 5000   // the rate at which a stream may always read
	// A stream may always read so much faster than clients write. So it catches up in the end.
	leastLead  = 1.25
	rateWindow = 100 * time.Millisecond
)

// writeRate measures how fast the revision grows.
type writeRate struct {
	at        time.Time
	rev       int64 // at that time
	perSecond float64
}

// due returns when streams should be through a number of revisions, or zero if they may be as fast
// as they can. rev is the newest revision at the time now.
func (w *writeRate) due(revisions, rev int64, now time.Time) time.Time {
	if passed := now.Sub(w.at); passed >= rateWindow {
		*w = writeRate{now, rev, float64(rev-w.rev) / passed.Seconds()}
	}
	processors := float64(runtime.GOMAXPROCS(0))
	if w.perSecond < busyWrites*processors {
		return time.Time{}
	}
	rate := max(leastLead*w.perSecond, leastReads*processors)
	return now.Add(time.Duration(float64(revisions) / rate * float64(time.Second)))
}
