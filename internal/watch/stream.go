package watch

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Config configures a stream.
type Config struct {
	ClusterID        uint64
	MemberID         uint64
	Term             func() uint64
	ProgressInterval time.Duration
	MaxWatchers      int // largest number of watchers in the stream; 0 means a million
	FragmentBytes    int // size from which on responses are divided, for watchers that ask for it
	// Send must not keep the frame or its first buffer. It may keep the other buffers.
	Send func(*wire.Frame) error
	// Flush is called before the stream waits or catches up, but not after an error. Until then,
	// Send may hold responses back. It may be nil.
	Flush func() error
	// Reserve waits until there is memory for a large response. Send gets the result as the Holder
	// of the frame. Reserve fails only when ctx ends. It may be nil, and must be nil without Run.
	Reserve func(ctx context.Context, bytes int64) (wire.Holder, error)
	// MaxResponse lowers the limit for one revision from history without fragments, unless it is 0.
	MaxResponse int64
	Label       any // Info has it; the package does not read it
	Sabotage    Sabotage
}

// Sabotage breaks rules on purpose, so that tests can show that the simulator notices.
type Sabotage struct {
	// ResumeLate begins a watch one revision after the one that it asks for.
	ResumeLate bool
}

const (
	// responses to requests that wait to be sent; beyond it no more requests are read
	maxControl    = 4096
	mostWatchers  = 1_000_000
	catchUpRevs   = 1000 // revisions that one step of catching up reads
	catchUpPerRun = 128  // watchers that take such a step before the queue is read again
	paceResponse  = 15 * time.Microsecond
	maxPace       = 5 * time.Millisecond
)

// Stream is the watch stream of one client: its watchers, and the events that wait to be sent to
// them. The goroutine that reads the client's requests calls Create, Cancel and Progress. Run sends
// the responses.
//
// A goroutine that needs both locks takes mu before the hub's mutex. Publish takes only the hub's.
type Stream struct {
	hub *Hub
	cfg Config

	// Guarded by the hub's mutex.
	queue   []entry
	bytes   int
	lagFrom int64 // first revision that did not fit the queue, 0 if the queue is complete
	settled int64 // revision up to which all changes were published
	rewound bool  // the revision has gone back, so the next round ends all watchers
	wake    chan struct{}

	mu       sync.Mutex
	space    *sync.Cond // signals space in control, or the end of the stream
	ended    bool
	watchers map[int64]*watcher
	subs     map[wire.Range]*sub
	behind   []*watcher // watchers that read from history
	arriving []*watcher // watchers in behind whose created response is not sent yet
	nextID   int64
	control  []*wire.Frame // responses to requests that wait to be sent
	progress bool          // the client has asked for progress
	// While delivering is set, Round sends changes. delivered is the revision up to which it has
	// sent all of them before.
	delivering bool
	delivered  int64

	// Only Run uses the fields from here on.
	ctx        context.Context // ends with Run
	claim      *claim          // nil if no watcher waits for memory
	catchingUp bool            // the hub's history counts this stream
	taken      []entry
	audience   []*watcher
	touched    []*sub
	pending    map[*sub][]*Event
	responses  int
	scratch    []byte     // first buffer of the last response
	last       wire.Frame // of the last response
	// Responses that follow each other mostly have the same header.
	lastHeader    wire.Header
	encodedHeader []byte
}

type entry struct {
	sub *sub
	ev  *Event
}

type watcher struct {
	id       int64
	sub      *sub
	noPut    bool
	noDelete bool
	prior    bool
	fragment bool
	notify   bool  // send progress periodically
	start    int64 // the requested first revision; no earlier progress is sent
	from     int64 // first revision that the watcher still needs
	behind   bool  // the watcher reads from history, beginning with from
	dead     bool  // ended by a compaction; its ID stays in use until the client cancels it
	sent     bool  // events were sent since the last periodic progress
	since    int64 // Unix time at which it was created
	shown    int64 // while behind: the revision up to which it was sent everything
	large    int64 // while behind: size of the response for revision from, if it needs a claim
}

// NewStream adds a stream to the hub. The caller must call Run, which removes it at its end.
func (h *Hub) NewStream(cfg Config) *Stream {
	s := &Stream{hub: h, cfg: cfg, wake: make(chan struct{}, 1), watchers: map[int64]*watcher{},
		subs:    map[wire.Range]*sub{},
		pending: map[*sub][]*Event{}}
	if cfg.Flush == nil {
		s.cfg.Flush = func() error { return nil }
	}
	s.space = sync.NewCond(&s.mu)
	h.mu.Lock()
	h.streams[s] = struct{}{}
	s.settled = h.rev
	s.delivered = h.rev
	h.mu.Unlock()
	return s
}

func (s *Stream) lagging() bool { return s.lagFrom != 0 }

// push queues an event. If the queue is full, the stream lags from the event's revision on. The
// caller holds the hub's mutex.
func (s *Stream) push(to *sub, ev *Event) {
	n := len(ev.change.KV) + len(ev.change.Prev) + ev.change.PrevEvicted
	if len(s.queue) >= s.hub.entries || s.bytes+n > queueBytes {
		s.lag(ev.change.Rev.Main)
		return
	}
	s.queue = append(s.queue, entry{to, ev})
	s.bytes += n
}

// lag removes the events of revision rev from the queue, and marks the stream as lagging from there
// on. The caller holds the hub's mutex.
func (s *Stream) lag(rev int64) {
	s.lagFrom = rev
	for n := len(s.queue); n > 0 && s.queue[n-1].ev.change.Rev.Main == rev; n-- {
		s.queue[n-1] = entry{}
		s.queue = s.queue[:n-1]
	}
}

// settle records that all changes up to rev are published. The caller holds the hub's mutex.
func (s *Stream) settle(rev int64) {
	s.settled = rev
	if len(s.queue) > 0 || s.lagging() {
		s.signal()
	}
}

func (s *Stream) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run sends responses until ctx ends or until sending fails.
func (s *Stream) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.ctx = ctx
	defer s.close()
	defer s.setCatchingUp(false)
	ticker := time.NewTicker(s.cfg.ProgressInterval)
	defer ticker.Stop()
	var last time.Time
	more := false
	for {
		if !more || s.allAwaitMemory() {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-ticker.C:
				if err := s.tick(); err != nil {
					return err
				}
				continue
			case <-s.wake:
			}
			// A stream with many responses in each round waits a moment, so that the next round
			// handles more events at once.
			pace := min(time.Duration(s.responses)*paceResponse, maxPace)
			if wait := pace - time.Since(last); s.responses > 8 && wait > 0 {
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(wait):
				}
			}
		} else if err := ctx.Err(); err != nil {
			return err
		} else {
			runtime.Gosched() // for writers, and for the streams that need the same page of history
			if err := s.tickIfDue(ticker); err != nil {
				return err
			}
		}
		last = time.Now()
		s.responses = 0
		var err error
		if more, err = s.Round(); err != nil {
			return err
		}
	}
}

// allAwaitMemory reports whether no watcher that is behind can take a step. A claim then wakes the
// stream.
func (s *Stream) allAwaitMemory() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.behind, s.canStep)
}

// canStep reports whether a watcher that is behind can take a step. The caller holds mu.
func (s *Stream) canStep(w *watcher) bool { return w.dead || !s.awaitsMemory(w) }

// Round sends everything that waits. more reports that some watchers are still behind. Run calls
// it. The simulator calls it directly instead of Run.
func (s *Stream) Round() (more bool, err error) {
	s.mu.Lock()
	rev, lag, rewound := s.take()
	if rewound {
		s.endWatchers(rev)
	}
	s.delivering = true
	control, progress := s.control, s.progress
	s.control, s.progress = nil, false
	s.behind, s.arriving = append(s.behind, s.arriving...), nil
	s.space.Broadcast()
	s.mu.Unlock()

	for _, f := range control {
		if err := s.cfg.Send(f); err != nil {
			return false, err
		}
	}
	if err := s.deliver(); err != nil {
		return false, err
	}
	if err := s.cfg.Flush(); err != nil {
		return false, err
	}
	if lag > 0 {
		s.setBack(lag, rev)
	}
	if more, err = s.catchUp(rev); err != nil {
		return false, err
	}
	s.setCatchingUp(more)
	clear(s.last.Bufs) // an idle stream must not hold events
	s.mu.Lock()
	s.delivering, s.delivered = false, rev
	s.mu.Unlock()
	if progress && s.allSynced(rev) {
		if err := s.cfg.Send(s.response(rev, progressID, 0, payload{})); err != nil {
			return false, err
		}
	}
	return more, s.cfg.Flush()
}

func (s *Stream) setCatchingUp(now bool) {
	switch {
	case now && !s.catchingUp:
		s.hub.history.count(1)
	case !now && s.catchingUp:
		s.hub.history.count(-1)
	}
	s.catchingUp = now
}

// take takes over the queue. All changes up to revision rev were either queued or are in history
// from revision lag on. The caller holds mu.
func (s *Stream) take() (rev, lag int64, rewound bool) {
	h := s.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	s.taken, s.queue = s.queue, s.taken[:0]
	s.bytes = 0
	lag, s.lagFrom = s.lagFrom, 0
	rewound, s.rewound = s.rewound, false
	return s.settled, lag, rewound
}

// endWatchers ends all watchers as a compaction at rev would. Only this response makes all clients
// read their keys again. The caller holds mu.
func (s *Stream) endWatchers(rev int64) {
	for _, id := range slices.Sorted(maps.Keys(s.watchers)) {
		if w := s.watchers[id]; !w.dead {
			w.dead = true
			s.control = append(s.control, s.compacted(id, rev, ""))
		}
	}
}

// setBack lets the watchers that were up to date read the changes from revision lag on from
// history.
func (s *Stream) setBack(lag, rev int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		if w.behind || w.dead {
			continue
		}
		w.from = max(w.from, lag)
		w.shown = w.from - 1
		if w.from <= rev {
			w.behind = true
			s.behind = append(s.behind, w)
		}
	}
}

// deliver sends the events from the queue to the watchers that are up to date.
func (s *Stream) deliver() error {
	for i, e := range s.taken {
		if s.pending[e.sub] == nil {
			s.touched = append(s.touched, e.sub)
		}
		s.pending[e.sub] = append(s.pending[e.sub], e.ev)
		s.taken[i] = entry{}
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
		if c := &e.change; c.PrevEvicted > 0 {
			prev, err := s.hub.source.KV().Previous(c)
			if err != nil {
				return err
			}
			evs[i] = &Event{change: wire.Change{Rev: c.Rev, KV: c.KV, Prev: prev}}
		}
	}
	return nil
}

// catchUp takes one step through history for watchers that are behind. A watcher that has read up
// to rev is up to date, because the queue has all later changes.
func (s *Stream) catchUp(rev int64) (more bool, err error) {
	s.mu.Lock()
	behind := s.behind
	var run []*watcher
	s.behind = behind[:0]
	for _, w := range behind {
		if len(run) < catchUpPerRun && s.canStep(w) {
			run = append(run, w)
		} else {
			s.behind = append(s.behind, w)
		}
	}
	s.mu.Unlock()
	for _, w := range run {
		done, err := s.catchUpOne(w, rev)
		if err == nil {
			err = s.cfg.Flush()
		}
		if err != nil {
			return false, err
		}
		s.mu.Lock()
		w.shown = w.from - 1
		if done {
			w.behind = false
		} else {
			s.behind = append(s.behind, w)
		}
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.behind) > 0, nil
}

func (s *Stream) catchUpOne(w *watcher, rev int64) (done bool, err error) {
	s.mu.Lock()
	gone, sb := w.dead, w.sub
	s.mu.Unlock()
	if gone {
		s.endClaim(w)
		return true, nil
	}
	if w.large > 0 {
		if err := s.sendLarge(w); err != nil {
			return true, s.fail(w, err)
		}
		return w.from > rev, nil
	}
	// The range has no changes after revision to, so the watcher skips the later revisions.
	to := min(rev, s.hub.lastChange(sb))
	p := packer{fragment: s.fragmentSize(w)}
	var stop wire.Rev // the change at which a large revision was interrupted
	next, err := s.hub.history.read(s.hub.source.KV(), sb.r, w.from, to, w.prior,
		func(c wire.Change) bool {
			if p.size >= largeResponse && c.Rev.Main == p.open.rev {
				stop = c.Rev
				return false
			}
			if w.wants(&c) {
				p.add(c.Rev.Main, encodeEvent(&c, w.prior))
			}
			return true
		})
	if w.from < s.hub.source.KV().CompactRev() {
		err = wire.ErrCompacted
	}
	switch {
	case err != nil || stop.Main == 0:
	case p.fragment > 0:
		next, err = stop.Main+1, s.finishInFragments(w, &p, stop)
	case w.from < stop.Main: // the earlier revisions do not wait for memory
		_, err = s.catchUpOne(w, stop.Main-1)
		return false, err
	default:
		if err = s.measure(w, p.size, stop); err == nil {
			return false, nil
		}
	}
	if err != nil {
		return true, s.fail(w, err)
	}
	if next > to {
		next = rev + 1
	}
	w.from = max(next, w.from)
	parts := p.end()
	if n := len(parts); n > 0 && w.from > rev {
		parts[n-1].rev = rev
	}
	return w.from > rev, s.send(w, parts)
}

// fail ends a watcher whose step through history has failed. It returns the errors that end the
// whole stream.
func (s *Stream) fail(w *watcher, err error) error {
	v := s.hub.source.KV()
	compact, reason := v.CompactRev(), ""
	switch {
	case err == errTooLarge: // clients must read their keys again, and go on after this revision
		compact, reason = w.from+1, err.Error()
	case err == wire.ErrFutureRev: // as in endWatchers
		compact = v.Rev()
	case err != wire.ErrCompacted || w.from >= compact:
		return err
	}
	s.mu.Lock()
	w.dead = true
	s.mu.Unlock()
	s.responses++
	return s.cfg.Send(s.compacted(w.id, compact, reason))
}

func (s *Stream) send(w *watcher, parts []payload) error {
	for _, p := range parts {
		w.sent = true
		s.responses++
		if err := s.cfg.Send(s.response(p.rev, w.id, p.flags, p)); err != nil {
			return err
		}
		if p.holder != nil {
			clear(s.last.Bufs) // the next watcher may wait for this memory
		}
	}
	return nil
}

func (s *Stream) tickIfDue(ticker *time.Ticker) error {
	select {
	case <-ticker.C:
		return s.tick()
	default:
		return nil
	}
}

// tick sends progress to the watchers that asked for it and have had no response since the last
// tick.
func (s *Stream) tick() error {
	s.mu.Lock()
	watchers := slices.Collect(maps.Values(s.watchers)) // the round confirms their creation
	s.mu.Unlock()
	if _, err := s.Round(); err != nil {
		return err
	}
	s.mu.Lock()
	rev := s.delivered // later changes are still in the queue
	var ids []int64
	for _, w := range watchers {
		if w.notify && !w.sent && w.reached(rev) {
			ids = append(ids, w.id)
		}
		w.sent = false
	}
	if len(s.behind) > 0 {
		s.signal()
	}
	s.mu.Unlock()
	slices.Sort(ids)
	for _, id := range ids {
		if err := s.cfg.Send(s.response(rev, id, 0, payload{})); err != nil {
			return err
		}
	}
	return s.cfg.Flush()
}

func (s *Stream) settledRev() int64 {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	return s.settled
}

// reached reports whether the watcher has got everything up to rev, and may be told so. A watcher
// that begins at a later revision may not.
func (w *watcher) reached(rev int64) bool {
	return !w.behind && !w.dead && w.from <= rev+1 && w.start <= rev
}

func (s *Stream) allSynced(rev int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		// A watcher that was created after the request counts, too. It may suppress the response,
		// which a progress request allows.
		if !w.reached(rev) {
			return false
		}
	}
	return len(s.watchers) > 0
}

func (s *Stream) fragmentSize(w *watcher) int {
	if w.fragment {
		return s.cfg.FragmentBytes
	}
	return 0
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

// wants reports whether a change passes the filters of the watcher.
func (w *watcher) wants(c *wire.Change) bool {
	if c.Deleted() {
		return !w.noDelete
	}
	return !w.noPut
}
