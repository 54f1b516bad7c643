package watch

import (
	"cmp"
	"runtime"
	"slices"
	"sync"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/watch/prompt"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Source provides the state, so that a stream can read history from it.
type Source interface {
	KV() mvcc.View
}

const (
	queueEntries = 4096 // changes in the queue of one stream
	// A revision with more than bigRevision changes is not queued. Streams read it from history.
	// The value must be below queueEntries.
	bigRevision = 2048
	// Behind so many events, a queue gets copies. A record of the keyspace keeps its whole slab in
	// memory, and a client may stop reading for any time.
	copyAfter = 256
	// wakeAtOnce is the number of streams that start together. Go's scheduler runs goroutines in
	// order, so each step of every other call would wait for all streams that are ready to run.
	wakeAtOnce = 32
)

// Hub knows which streams watch which keys. The goroutine that applies entries calls Publish.
// Streams call everything else.
type Hub struct {
	source  Source
	entries int // queueEntries, or less in tests
	big     int
	history *history
	unasked prompt.Budget

	mu      sync.Mutex
	rev     int64
	jumped  int64 // revision at the last Jump; some changes up to it were not published
	keys    map[string][]*sub
	ranges  rangeIndex
	streams map[*Stream]struct{}
	woken   []*Stream            // have got work from the present call of Publish or Jump
	later   []*Stream            // wait for wakeLater; about one element for each stream
	waking  bool                 // wakeLater runs
	curious map[*Stream]struct{} // wait for any new revision: see wakeAfter
	tap     Tap                  // nil for none

	sentByEnded int64 // events of the streams that have ended
}

// Tap receives everything that is published. Writers wait for it, so it must be quick. After a
// snapshot has replaced the state, some revisions are missing. If the revision goes back, the tap
// gets the lower revision without changes.
type Tap interface {
	Published(rev int64, changes []wire.Change)
}

// SetTap connects a tap, or disconnects it with nil. It returns the last revision that the tap does
// not receive.
func (h *Hub) SetTap(t Tap) (rev int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tap = t
	return h.rev
}

// NewHub returns a hub for a state at revision rev. processors bounds the reads of history that run
// at once, and so their memory: see memory.Limit.Processors.
func NewHub(source Source, rev int64, processors int) *Hub {
	return &Hub{source: source, entries: queueEntries, big: bigRevision, rev: rev,
		history: newHistory(processors), keys: map[string][]*sub{},
		streams: map[*Stream]struct{}{}, curious: map[*Stream]struct{}{}}
}

// sub is a range that a stream watches. All watchers of the stream with this range share it.
type sub struct {
	stream   *Stream
	r        wire.Range
	watchers []*watcher // guarded by the stream's mutex
	// changed is the revision of the last change in the range. Before the first change, it is the
	// revision at which the sub was created. The hub's mutex guards it.
	changed int64
}

// lastChange returns a revision after which nothing in the range of s has changed so far.
func (h *Hub) lastChange(s *sub) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(s.changed, h.jumped)
}

// Rev returns the last published revision.
func (h *Hub) Rev() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.rev
}

// Publish passes the changes up to revision rev to the streams.
func (h *Hub) Publish(rev int64, changes []wire.Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if rev <= h.rev {
		return
	}
	h.rev = rev
	if h.tap != nil {
		h.tap.Published(rev, changes)
	}
	if len(h.keys) > 0 || !h.ranges.empty() {
		for len(changes) > 0 {
			n := 1
			for n < len(changes) && changes[n].Rev.Main == changes[0].Rev.Main {
				n++
			}
			h.revision(changes[:n])
			changes = changes[n:]
		}
	}
	h.wake()
}

// wake starts the streams that have got work. Idle streams cost a writer nothing. The caller holds
// h.mu.
func (h *Hub) wake() {
	n := min(len(h.woken), wakeAtOnce)
	for _, s := range h.woken[:n] {
		s.signal()
	}
	if h.later = append(h.later, h.woken[n:]...); len(h.later) > 0 && !h.waking {
		h.waking = true
		go h.wakeLater()
	}
	clear(h.woken)
	h.woken = h.woken[:0]
	if len(h.curious) > 0 {
		for s := range h.curious {
			s.signal()
		}
		h.curious = map[*Stream]struct{}{} // a map that was large once stays slow to visit
	}
}

// wakeLater starts streams in groups, and lets others run in between. It ends when none is left.
// The streams of a connection start together, so that their responses share a write to its socket.
func (h *Hub) wakeLater() {
	for waiting := h.takeLater(); len(waiting) > 0; waiting = h.takeLater() {
		slices.SortFunc(waiting, func(a, b *Stream) int { return cmp.Compare(a.conn, b.conn) })
		for group := range slices.Chunk(waiting, wakeAtOnce) {
			runtime.Gosched()
			for _, s := range group {
				s.signal()
			}
		}
	}
}

func (h *Hub) takeLater() (waiting []*Stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	waiting, h.later = h.later, nil
	h.waking = len(waiting) > 0
	return waiting
}

// revision passes the changes of one revision to the streams. A stream gets either all changes of a
// revision or none.
func (h *Hub) revision(changes []wire.Change) {
	big := len(changes) > h.big || wire.CountChanges(changes) > len(changes)
	for i := range changes {
		c := &changes[i]
		var ev, copied *Event
		push := func(s *sub) {
			s.changed = c.Rev.Main // a lagging stream needs this, too
			switch {
			case s.stream.lagging():
			case big:
				s.stream.lag(c.Rev.Main)
			case len(s.stream.queue) >= copyAfter:
				if copied == nil {
					copied = copyEvent(*c)
				}
				s.stream.push(s, copied)
			default:
				if ev == nil {
					ev = &Event{change: *c}
				}
				s.stream.push(s, ev)
			}
		}
		if c.Many != nil {
			h.eachWithin(c.Many, push)
			continue
		}
		key := c.KV.Key()
		for _, s := range h.keys[key] {
			push(s)
		}
		h.ranges.each(key, push)
	}
}

// eachWithin calls fn at least for every range that has a key of a deletion.
func (h *Hub) eachWithin(d *wire.Deletion, fn func(*sub)) {
	overlapping := func(subs []*sub) {
		for _, s := range subs {
			if s.r.Overlaps(d.Range) {
				fn(s)
			}
		}
	}
	h.ranges.eachOverlapping(d.Range, fn)
	if d.Keys < len(h.keys) {
		for c := range d.Changes {
			overlapping(h.keys[c.KV.Key()])
		}
		return
	}
	for _, subs := range h.keys {
		overlapping(subs)
	}
}

// subscribe adds a sub. The caller holds h.mu.
func (h *Hub) subscribe(s *sub) {
	s.changed = h.rev
	if key, ok := s.r.Single(); ok {
		h.keys[key] = append(h.keys[key], s)
		return
	}
	h.ranges.add(s)
}

// unsubscribe takes the lock for one sub only: a stream that ends can have a million of them.
func (h *Hub) unsubscribe(s *sub) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key, ok := s.r.Single()
	if !ok {
		h.ranges.remove(s)
		return
	}
	if subs := removeSub(h.keys[key], s); len(subs) == 0 {
		delete(h.keys, key)
	} else {
		h.keys[key] = subs
	}
}

// removeSub removes s from a list that has it. The order changes.
func removeSub(subs []*sub, s *sub) []*sub {
	last := len(subs) - 1
	subs[slices.Index(subs, s)] = subs[last]
	subs[last] = nil
	return subs[:last]
}

// Stats has the hub's numbers for metrics.
type Stats struct {
	Streams  int
	Watchers int
	Slow     int
	Pending  int
}

// Stats returns the present numbers.
func (h *Hub) Stats() (st Stats) {
	h.mu.Lock()
	streams := make([]*Stream, 0, len(h.streams))
	for s := range h.streams {
		streams = append(streams, s)
	}
	h.mu.Unlock()
	st.Streams = len(streams)
	for _, s := range streams {
		w, slow, pending := s.stats()
		st.Watchers += w
		st.Slow += slow
		st.Pending += pending
	}
	return st
}

// SentEvents returns the number of events that all watchers have got. Each stream counts its own,
// because a shared counter would slow them down.
func (h *Hub) SentEvents() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.sentByEnded
	for s := range h.streams {
		n += s.sentEvents.Load()
	}
	return n
}

// Jump reports that a snapshot has replaced the state. The changes in between were not published.
// Streams read them from history, as far as the new state has it.
func (h *Hub) Jump(rev int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jumped = rev // also at the same revision: a repair can change the history
	if rev < h.rev {
		h.rewind(rev)
	}
	if rev == h.rev {
		return
	}
	for s := range h.streams {
		if !s.lagging() {
			s.lag(h.rev + 1)
		}
	}
	h.rev = rev
	h.wake()
}

// rewind goes back to a lower revision after a heal. Clients know revisions that will now get other
// changes, so all watchers end. The pages of history notice the new database by themselves. The
// caller holds h.mu.
func (h *Hub) rewind(rev int64) {
	h.rev = rev
	if h.tap != nil {
		h.tap.Published(rev, nil)
	}
	for s := range h.streams {
		s.rewound = true
		s.signal()
	}
}
