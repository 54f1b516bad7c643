package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

const (
	objectBytes   = 16 << 20 // a log object ends soon after that much data
	objectEntries = 1 << 16
	idleEvery     = time.Minute     // between two log objects without entries
	lastShipment  = 5 * time.Second // at the end of leadership, and at a stop
	raceAttempts  = 3               // without a pause, when another shipper was faster
)

// Member is what a shipper needs of its member.
type Member interface {
	ClusterID() cluster.ID
	IsLeader() bool
	View() *machine.View
	// Read waits until the view has every committed entry.
	Read(context.Context) error
	// Entries returns applied entries as wal.Log.Entries does. The error is wal.ErrGone if the
	// member will never have them.
	Entries(ctx context.Context, first, last uint64, maxBytes int) ([]*raftpb.Entry, error)
	// WriteState writes a database file with all spaces. It calls begin before the first byte.
	WriteState(ctx context.Context, begin func(*machine.View), w io.Writer) error
}

// Config is what a shipper is started with.
type Config struct {
	Archive  *Archive
	Member   Member
	Every    time.Duration // between two log objects
	Keep     time.Duration // how far back a restore can go
	Version  string        // of cairn
	Settings Settings
	Logger   *slog.Logger
}

// Shipper writes the archive while its member leads. Nothing in the member waits for it. Safety
// does not depend on leadership: all members have the same committed entries, and of two shippers
// only one can create an object.
type Shipper struct {
	Config
	moments moments
	// head belongs to the last object that is known to fit the log of this member.
	head    atomic.Pointer[header]
	shipped signal // to the keeper
	hurry   signal // from the keeper
	cancel  func()
	running sync.WaitGroup

	// These belong to run.
	probed   bool
	attached bool      // as far as this shipper knows, head is the end of its timeline
	created  time.Time // of the last object
	broken   string    // a timeline whose next entries the member cannot read

	mu     sync.Mutex
	health health
}

type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// health is what Status is made of. It is zero while the member does not lead.
type health struct {
	logged     time.Time // the log in the archive has all writes up to then
	restorable time.Time // the same, in a timeline with a base
	based      string    // the timeline that is known to have a base
	logErr     error
	baseErr    error
	shared     string
}

// Status tells how well the archive works. It is zero on a member that does not lead.
type Status struct {
	// Delay is the age of the newest state that is known to be restorable.
	Delay time.Duration
	// Err is the error of the last attempt to ship the log, or else to write or delete a base.
	Err error
	// Shared names a timeline that shows another cluster at work: it grows, or it was promoted.
	Shared string
}

// Status never waits for the store.
func (s *Shipper) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.health
	if h.restorable.IsZero() {
		return Status{}
	}
	return Status{max(now().Sub(h.restorable), 0), cmp.Or(h.logErr, h.baseErr), h.shared}
}

func (s *Shipper) update(change func(*health)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.health
	change(h)
	if head := s.head.Load(); head != nil && head.Timeline == h.based {
		h.restorable = h.logged
	}
}

// Start starts a shipper.
func Start(c Config) *Shipper {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Shipper{Config: c, shipped: make(signal, 1), hurry: make(signal, 1), cancel: cancel}
	s.running.Go(func() { s.run(ctx) })
	s.running.Go(func() {
		for clock.Sleep(ctx, time.Second) == nil {
			s.moments.note(s.Member)
		}
	})
	return s
}

// Stop ships what is left, for a few seconds at most. The member must still run.
func (s *Shipper) Stop() {
	s.cancel()
	s.running.Wait()
}

func (s *Shipper) run(ctx context.Context) {
	for ctx.Err() == nil {
		if s.Member.IsLeader() {
			s.lead(ctx)
			_ = s.shipRest(ctx) // the next leader reports errors
		}
		_ = clock.Sleep(ctx, max(s.Every, time.Second)/10)
	}
	// A follower does this, too. When all members stop at once, leadership passes between them.
	if err := s.shipRest(context.WithoutCancel(ctx)); err != nil {
		s.Logger.Warn("the archive may lack the last writes of this member", "error", err.Error())
	}
}

func (s *Shipper) shipRest(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lastShipment)
	defer cancel()
	err := s.ship(ctx, false)
	s.attached = false
	return err
}

// lead ships for as long as the member leads.
func (s *Shipper) lead(ctx context.Context) {
	s.head.Store(nil)
	s.update(func(h *health) { *h = health{logged: now(), restorable: now()} })
	defer s.update(func(h *health) { *h = health{} })
	var keeping sync.WaitGroup
	defer keeping.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keeping.Go(func() { (&keeper{Shipper: s}).run(ctx) })
	tick := time.NewTicker(s.Every)
	defer tick.Stop()
	var warned time.Time
	for s.Member.IsLeader() {
		err := s.ship(ctx, true)
		s.update(func(h *health) { h.logErr = err })
		if err != nil && ctx.Err() == nil && time.Since(warned) >= time.Minute {
			warned = time.Now()
			s.Logger.Warn("failed to write the log to the archive", "archive", s.Archive.URL,
				"error", err.Error())
		}
		s.shipped.raise() // also after an error: retention may free the space that is missing
		select {
		case <-tick.C:
		case <-s.hurry:
		case <-ctx.Done():
			return
		}
	}
}

// ship brings the archive up to the present. Only a leader begins a timeline.
func (s *Shipper) ship(ctx context.Context, leads bool) (err error) {
	for range raceAttempts {
		// After a long pause, retention may have freed the name of the next object.
		if !s.attached || time.Since(s.created) > silence {
			if s.attached, err = s.attach(ctx, leads); s.attached {
				s.created = time.Now()
			}
		}
		if s.attached {
			err = s.catchUp(ctx, leads)
			s.attached = err == nil
		}
		if !errors.Is(err, objects.ErrExists) {
			break
		}
	}
	return err
}

func (s *Shipper) catchUp(ctx context.Context, leads bool) error {
	present, h := s.moments.note(s.Member), s.head.Load()
	idle := leads && present.Index == h.Last && present.Time.Sub(h.Written).Abs() >= idleEvery
	for ; h.Last < present.Index || idle; h, idle = s.head.Load(), false {
		o := &logObject{header: h.following()}
		o.Moments = []Moment{present}
		if !idle {
			if err := s.fill(ctx, o, present.Index); err != nil {
				return err
			}
		}
		if err := s.create(ctx, o); err != nil {
			return err
		}
	}
	s.update(func(h *health) { h.logged = present.Time })
	return nil
}

// fill adds entries to an empty object, but none beyond last.
func (s *Shipper) fill(ctx context.Context, o *logObject, last uint64) (err error) {
	o.entries, err = s.Member.Entries(ctx, o.First, min(last, o.Last+objectEntries), objectBytes)
	if errors.Is(err, wal.ErrGone) {
		s.broken = o.Timeline
	}
	if err != nil {
		return err
	}
	o.Last += uint64(len(o.entries))
	o.Tail, o.Moments = o.Tail.after(o.entries), s.moments.of(o.First, o.Last)
	for _, e := range o.entries {
		o.Bytes += int64(len(e.Data))
	}
	return nil
}

func (s *Shipper) create(ctx context.Context, o *logObject) error {
	o.Version, o.Settings = s.Version, s.Settings
	if err := s.Archive.createLog(ctx, o); err != nil {
		return err
	}
	s.head.Store(new(o.header)) // a copy, which does not keep the entries
	s.created = time.Now()
	s.shipped.raise()
	return nil
}
