package watch

import (
	"context"
	"hash/crc32"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/memory"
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
	// HidesProgress means that the client's library keeps progress from the watchers that have not
	// asked for it.
	HidesProgress bool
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
	Memory      memory.Limit // sets the sizes of the queue, and of a step through history
	Quota       *memory.Pool // shared by streams; nil for no limit
	Connection  string       // the same for streams that share a socket
	Label       any          // Info has it; the package does not read it
	Sabotage    Sabotage
}

// Sabotage breaks rules on purpose, so that tests can show that the simulator notices.
type Sabotage struct {
	// ResumeLate begins a watch one revision after the one that it asks for.
	ResumeLate bool
}

const (
	// responses to requests that wait to be sent; beyond it no more requests are read
	maxControl   = 4096
	mostWatchers = 1_000_000
	paceResponse = 15 * time.Microsecond
	maxPace      = 5 * time.Millisecond
)

// Stream is the watch stream of one client: its watchers, and the events that wait to be sent to
// them. The goroutine that reads the client's requests calls Create, Cancel and Progress. Run sends
// the responses.
//
// A goroutine that needs both locks takes mu before the hub's mutex. Publish takes only the hub's.
type Stream struct {
	hub        *Hub
	cfg        Config
	conn       uint32 // a hash of Config.Connection, which is quicker to sort by
	queueBytes int    // bounds the records in the queue
	// largeResponse is how many bytes of events the stream reads from history without a
	// reservation. One revision can have far more: a deletion with the previous values is as large
	// as the database.
	largeResponse int
	reserving     atomic.Int32 // calls of reserve
	sentEvents    atomic.Int64
	tickDue       atomic.Bool // the interval of periodic progress has passed

	// Guarded by the hub's mutex.
	queue   []entry
	bytes   int
	lagFrom int64 // first revision that did not fit the queue, 0 if the queue is complete
	rewound bool  // the revision has gone back, so the next round ends all watchers
	hold    hold
	wake    chan struct{}
	// These holds are for the events in queue and in taken whose previous values are on the disk.
	queuedCold hold
	takenCold  hold

	mu       sync.Mutex
	space    *sync.Cond // signals space in control, or the end of the stream
	ended    bool
	watchers map[int64]*watcher
	subs     map[wire.Range]*sub
	behind   []*watcher // watchers that read from history
	arriving []*watcher // watchers in behind whose created response is not sent yet
	nextID   int64
	charged  int64         // to the quota
	control  []*wire.Frame // responses to requests that wait to be sent
	progress bool          // the client has asked for progress
	leaving  bool          // see PrepareMove
	// While delivering is set, Round sends changes. delivered is the revision up to which it has
	// sent all of them before.
	delivering bool
	delivered  int64

	// Only Run uses the fields from here on.
	ctx        context.Context // ends with Run
	claim      *claim          // nil if no watcher waits for memory
	holding    bool            // it has set watchers back, and has not ended the hold
	catchingUp bool            // the hub's history counts this stream
	// backlogHeader is the current revision while a watcher gets a part of its backlog, and else 0.
	// As in etcd, the header then has it. Programs compare it with the last event to see the end.
	backlogHeader int64
	unasked       unasked
	taken         []entry
	audience      []*watcher
	touched       []*sub
	pending       map[*sub][]*Event
	responses     int
	scratch       []byte     // first buffer of the last response
	last          wire.Frame // of the last response
	// Responses that follow each other mostly have the same header.
	lastHeader    wire.Header
	encodedHeader []byte
}

type watcher struct {
	id        int64
	sub       *sub
	noPut     bool
	noDelete  bool
	prior     bool
	fragment  bool
	notify    bool  // send progress periodically
	start     int64 // the requested first revision; no earlier progress is sent
	from      int64 // first revision that the watcher still needs
	behind    bool  // the watcher reads from history, beginning with from
	setBack   bool  // it was up to date before it fell behind
	dead      bool  // ended by a compaction; its ID stays in use until the client cancels it
	sent      bool  // events were sent since the last periodic progress
	createdAt int64 // revision in the response to its creation
	since     int64 // Unix time at which it was created
	shown     int64 // while behind: the revision up to which it was sent everything
	large     int64 // while behind: size of the response for revision from, if it needs a claim

	// told is the revision of its last event or requested progress, or 0.
	told atomic.Int64
}

// NewStream adds a stream to the hub. The caller must call Run, which removes it at its end.
func (h *Hub) NewStream(cfg Config) *Stream {
	s := &Stream{hub: h, cfg: cfg, wake: make(chan struct{}, 1), watchers: map[int64]*watcher{},
		subs:    map[wire.Range]*sub{},
		pending: map[*sub][]*Event{}}
	s.conn = crc32.ChecksumIEEE([]byte(cfg.Connection))
	s.queueBytes, s.largeResponse = int(cfg.Memory.WatchQueue()), int(cfg.Memory.Page())
	if cfg.Flush == nil {
		s.cfg.Flush = func() error { return nil }
	}
	s.space = sync.NewCond(&s.mu)
	h.mu.Lock()
	h.streams[s] = struct{}{}
	s.delivered = h.rev
	h.mu.Unlock()
	return s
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
	// All reasons to go on use one channel: a select costs an event more than its encoding does.
	defer context.AfterFunc(ctx, s.signal)()
	ticker := time.AfterFunc(s.cfg.ProgressInterval, func() {
		s.tickDue.Store(true)
		s.signal()
	})
	defer ticker.Stop()
	var last time.Time
	more := false
	for {
		if !more || s.allAwaitMemory() {
			<-s.wake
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
		} else {
			runtime.Gosched() // for writers, and for the streams that need the same page of history
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.tickIfDue(ticker); err != nil {
			return err
		}
		last = time.Now()
		s.responses = 0
		var err error
		if more, err = s.Round(); err != nil {
			return err
		}
		if err := s.sendUnasked(); err != nil {
			return err
		}
	}
}

// Round sends everything that waits. more reports that some watchers are still behind. Run calls
// it. The simulator calls it directly instead of Run.
func (s *Stream) Round() (more bool, err error) {
	s.mu.Lock()
	rev, lag, rewound := s.take()
	if rewound {
		s.endWatchers(rev)
	}
	s.delivering = true
	control, progress, leaving := s.control, s.progress, s.leaving
	s.control, s.progress, s.leaving = nil, false, false
	s.behind, s.arriving = append(s.behind, s.arriving...), nil
	var confirmed []*watcher // this round confirms their creation
	if leaving || progress {
		confirmed = slices.Collect(maps.Values(s.watchers))
	}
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
	if s.holding {
		s.endHold()
	}
	clear(s.last.Bufs) // an idle stream must not hold events
	s.mu.Lock()
	s.delivering, s.delivered = false, rev
	var moving []*watcher
	for _, w := range confirmed {
		if leaving && s.acceptsProgress(w) && w.reached(rev) {
			moving = append(moving, w)
		}
	}
	s.mu.Unlock()
	for _, w := range moving {
		if err := s.cfg.Send(s.response(rev, w.id, 0, payload{})); err != nil {
			return false, err
		}
	}
	s.unasked.asked = s.unasked.asked || progress
	// A watcher that was created after the request counts, too. It may suppress the response, which
	// a progress request allows.
	if progress && s.everyWatcher(func(w *watcher) bool { return w.reached(rev) }) {
		if err := s.sendProgress(rev); err != nil {
			return false, err
		}
		for _, w := range confirmed {
			w.told.Store(rev)
		}
	}
	return more, s.cfg.Flush()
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

func (s *Stream) send(w *watcher, parts []payload) error {
	for _, p := range parts {
		w.sent = true
		s.responses++
		s.sentEvents.Add(int64(p.events))
		err := s.cfg.Send(s.response(max(p.rev, s.backlogHeader), w.id, p.flags, p))
		if err != nil {
			return err
		}
		if p.last > 0 {
			w.told.Store(p.last)
		}
		if s.holding {
			s.renewHold()
		}
		if p.holder != nil {
			clear(s.last.Bufs) // the next watcher may wait for this memory
		}
	}
	return nil
}

func (s *Stream) fragmentSize(w *watcher) int {
	if w.fragment {
		return s.cfg.FragmentBytes
	}
	return 0
}

// wants reports whether a change passes the filters of the watcher.
func (w *watcher) wants(c *wire.Change) bool {
	if c.Deleted() {
		return !w.noDelete
	}
	return !w.noPut
}
