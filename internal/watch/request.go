package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Create is a request to create a watcher (v3-grpc.md section 14.1).
type Create struct {
	Range         wire.Range
	StartRevision int64
	ID            int64 // 0 lets the stream choose an ID
	NoPut         bool
	NoDelete      bool
	PrevKV        bool
	Fragment      bool
	Progress      bool
	Refused       string // why the caller refuses the request, "" if it does not
	Compacted     int64  // the CompactRevision of that refusal
}

// Reasons why a watcher is refused.
const (
	ReasonEmptyRange  = "mvcc: watcher range is empty"
	ReasonDuplicateID = "mvcc: duplicate watch ID provided on the WatchStream"
	ReasonTooMany     = "cairn: too many watchers on the WatchStream"
	ReasonNoMemory    = "cairn: no memory for more watchers: cancel some, or raise --memory-limit"
	progressID        = -1
	refusedID         = -1
)

// Create creates a watcher, or queues the response that refuses it. It blocks while the queue of
// responses to requests is full.
func (s *Stream) Create(c Create) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.awaitSpace() {
		return
	}
	defer s.signal()
	if c.Refused == "" && c.StartRevision < 0 {
		c.Refused = wire.ErrCompacted.Error()
	}
	if c.Refused == "" && c.Range.Empty() {
		c.Refused = ReasonEmptyRange
	}
	if c.ID != 0 && c.Refused == "" && s.watchers[c.ID] != nil {
		c.Refused = ReasonDuplicateID
	}
	if c.Refused == "" && len(s.watchers) >= cmp.Or(s.cfg.MaxWatchers, mostWatchers) {
		c.Refused = ReasonTooMany
	}
	if c.Refused == "" && !s.charge(c.Range) {
		c.Refused = ReasonNoMemory
	}
	if c.Refused != "" {
		s.control = append(s.control, s.refusal(s.hub.Rev(), c.Compacted, c.Refused))
		return
	}
	w := &watcher{id: c.ID, noPut: c.NoPut, noDelete: c.NoDelete, prior: c.PrevKV,
		fragment: c.Fragment, notify: c.Progress}
	if w.id == 0 {
		for s.watchers[s.nextID] != nil {
			s.nextID++
		}
		w.id = s.nextID
		s.nextID++
	}
	h := s.hub
	h.mu.Lock()
	sb := s.subs[c.Range]
	if sb == nil {
		sb = &sub{stream: s, r: c.Range}
		s.subs[c.Range] = sb
		h.subscribe(sb)
	}
	rev, rewound := h.rev, s.rewound
	h.mu.Unlock()
	w.sub = sb
	sb.watchers = append(sb.watchers, w)
	s.watchers[w.id] = w
	w.start, w.from, w.createdAt = c.StartRevision, c.StartRevision, rev
	if w.from == 0 {
		w.from = rev + 1
	} else if sabotage.On(s.cfg.Sabotage.ResumeLate) {
		w.from++
	}
	w.since, w.shown = time.Now().Unix(), w.from-1
	if w.from <= rev || rewound { // a round that is under way may have events of the old state
		w.behind = true
		s.arriving = append(s.arriving, w)
	}
	s.control = append(s.control, s.created(rev, w.id))
}

// Cancel ends a watcher. It ignores an unknown ID.
func (s *Stream) Cancel(id int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watchers[id]
	if w == nil || !s.awaitSpace() || s.watchers[id] != w { // awaitSpace may release the lock
		return
	}
	delete(s.watchers, w.id)
	w.dead = true
	sb := w.sub
	s.refund(watcherBytes(sb.r))
	sb.watchers = slices.DeleteFunc(sb.watchers, func(x *watcher) bool { return x == w })
	if len(sb.watchers) == 0 {
		delete(s.subs, sb.r)
		s.hub.unsubscribe(sb)
	}
	s.control = append(s.control, s.canceled(s.hub.Rev(), w.id))
	s.signal()
}

// Progress asks for one progress response for the whole stream. It is sent only if no watcher is
// behind. More may follow: see sendUnasked.
func (s *Stream) Progress() {
	s.mu.Lock()
	s.progress = true
	s.mu.Unlock()
	s.signal()
}

// awaitSpace waits until the queue of responses to requests has space. It returns false if the
// stream has ended. The caller holds mu.
func (s *Stream) awaitSpace() bool {
	for len(s.control) >= maxControl && !s.ended {
		s.space.Wait()
	}
	return !s.ended
}

// close removes the stream from the hub.
func (s *Stream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	s.space.Broadcast()
	h := s.hub
	for _, sb := range s.subs {
		h.unsubscribe(sb)
	}
	s.subs = nil
	s.refund(s.charged)
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.streams, s)
	h.sentByEnded += s.sentEvents.Swap(0)
	delete(h.curious, s)
	s.queue = nil
}

func (s *Stream) stats() (watchers, slow, pending int) {
	s.mu.Lock()
	watchers, slow = len(s.watchers), len(s.behind)
	s.mu.Unlock()
	s.hub.mu.Lock()
	pending = len(s.queue)
	s.hub.mu.Unlock()
	return watchers, slow, pending
}
