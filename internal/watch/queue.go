package watch

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

type entry struct {
	sub *sub
	ev  *Event
}

func (s *Stream) lagging() bool { return s.lagFrom != 0 }

// push queues an event. If the queue is full, the stream lags from the event's revision on. The
// caller holds the hub's mutex.
func (s *Stream) push(to *sub, ev *Event) {
	n := len(ev.change.KV) + len(ev.change.Prev) + ev.change.PrevEvicted
	if len(s.queue) >= s.hub.entries || s.bytes+n > s.queueBytes {
		s.lag(ev.change.Rev.Main)
		return
	}
	if len(s.queue) == 0 {
		s.hub.woken = append(s.hub.woken, s)
	}
	if ev.change.PrevEvicted > 0 {
		s.queuedCold.begin(ev.change.Rev.Main)
	}
	s.queue = append(s.queue, entry{to, ev})
	s.bytes += n
}

// lag removes the events of revision rev from the queue, and marks the stream as lagging from there
// on. The caller holds the hub's mutex.
func (s *Stream) lag(rev int64) {
	s.lagFrom = rev
	s.hub.woken = append(s.hub.woken, s)
	s.hold.begin(rev)
	for n := len(s.queue); n > 0 && s.queue[n-1].ev.change.Rev.Main == rev; n-- {
		s.queue[n-1] = entry{}
		s.queue = s.queue[:n-1]
	}
}

// take takes over the queue. All changes up to revision rev were either queued or are in history
// from revision lag on. The caller holds mu.
func (s *Stream) take() (rev, lag int64, rewound bool) {
	h := s.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	s.taken, s.queue = s.queue, s.taken[:0]
	s.bytes = 0
	s.takenCold, s.queuedCold = s.queuedCold, hold{}
	lag, s.lagFrom = s.lagFrom, 0
	rewound, s.rewound = s.rewound, false
	return h.rev, lag, rewound
}

// deliver sends the events from the queue to the watchers that are up to date. As in etcd, each
// revision has its own responses unless there is a backlog: many programs read only the first
// event of a response.
func (s *Stream) deliver() error {
	defer s.endColdHold()
	if s.hasBacklog() {
		return s.deliverJoined(s.taken)
	}
	for rest := s.taken; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].ev.change.Rev.Main == rest[0].ev.change.Rev.Main {
			n++
		}
		if err := s.deliverJoined(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// hasBacklog reports whether the queue would have overflowed if the watchers of a range did not
// share its entries.
func (s *Stream) hasBacklog() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := 0
	for _, e := range s.taken {
		waiting += len(e.sub.watchers)
	}
	return waiting > queueEntries
}

// deliverJoined sends entries in as few responses as possible, and clears them.
func (s *Stream) deliverJoined(entries []entry) error {
	for i, e := range entries {
		if s.pending[e.sub] == nil {
			s.touched = append(s.touched, e.sub)
		}
		s.pending[e.sub] = append(s.pending[e.sub], e.ev)
		entries[i] = entry{}
	}
	touched := s.touched
	s.touched = s.touched[:0]
	for _, sb := range touched {
		evs := s.pending[sb]
		delete(s.pending, sb)
		if err := s.deliverTo(sb, evs); err != nil {
			return err
		}
	}
	clear(touched)
	return nil
}

// deliverTo sends events to all watchers of a range. Watchers with the same options share the
// encoded events.
func (s *Stream) deliverTo(sb *sub, evs []*Event) error {
	var shared [2][]payload
	s.mu.Lock()
	s.audience = s.audience[:0]
	for _, w := range sb.watchers {
		if !w.behind && !w.dead {
			s.audience = append(s.audience, w)
		}
	}
	s.mu.Unlock()
	if slices.ContainsFunc(s.audience, func(w *watcher) bool { return w.prior }) {
		if err := s.readEvicted(evs); err != nil {
			return err
		}
	}
	for _, w := range s.audience {
		var parts []payload
		if w.from <= evs[0].change.Rev.Main && !w.noPut && !w.noDelete && !w.fragment {
			k := 0
			if w.prior {
				k = 1
			}
			if shared[k] == nil {
				shared[k] = pack(evs, w.prior, 0)
			}
			parts = shared[k]
		} else {
			parts = pack(w.wanted(evs), w.prior, s.fragmentSize(w))
		}
		if err := s.send(w, parts); err != nil {
			return err
		}
	}
	return nil
}

// readEvicted replaces the events whose previous values are only on the disk by complete ones.
func (s *Stream) readEvicted(evs []*Event) error {
	for i, e := range evs {
		c := &e.change
		if !e.noted.Load() && !e.noted.Swap(true) {
			s.hub.source.KV().NotePrevious(c)
		}
		if c.PrevEvicted == 0 {
			continue
		}
		if e.whole.Load() == nil {
			// A compaction that has come meanwhile waits for this stream: see Holds.
			prev, err := s.hub.source.KV().WithUnremoved().Previous(c)
			if err != nil {
				return err
			}
			whole := wire.Change{Rev: c.Rev, KV: c.KV, Prev: prev}
			e.whole.CompareAndSwap(nil, &Event{change: whole})
		}
		evs[i] = e.whole.Load()
	}
	return nil
}

// wanted returns the events that the watcher must get.
func (w *watcher) wanted(evs []*Event) []*Event {
	out := make([]*Event, 0, len(evs))
	for _, e := range evs {
		if e.change.Rev.Main >= w.from && w.wants(&e.change) {
			out = append(out, e)
		}
	}
	return out
}
