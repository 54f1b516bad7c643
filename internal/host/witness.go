package host

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

const (
	// hearEvery is the time between two questions to a witness, hearSoon before its first answer,
	// and while this member is sick.
	hearEvery = time.Second
	hearSoon  = 200 * time.Millisecond
	// holdWithin is how long the first message of a member waits for its answer as a witness. A
	// member may be able to send although it cannot be asked, for example with a wrong peer URL.
	holdWithin = 3 * time.Second
	// saveEvery is the time between two saves if only indexes have changed.
	saveEvery = 5 * time.Second
)

// Witnesses lets members tell each other how far they have come. With the zero value, a member asks
// nobody and stores nothing.
type Witnesses struct {
	// Ask asks a member of this cluster.
	Ask func(context.Context, cluster.Member) (*cluster.Witness, error)
	// Save stores the progress of the other members. Remembered is what it has stored last.
	Save       func([]cluster.Progress) error
	Remembered []cluster.Progress
}

// hearing is the questioning of one member. Its goroutine ends when that member is removed.
type hearing struct {
	wake    signal
	heard   chan struct{}                    // closed when the replica may get its messages
	release func()                           // closes heard
	foreign atomic.Pointer[history.Position] // see OtherHistory
}

// Witness returns what this member knows of all members.
func (h *Host) Witness(ctx context.Context) (w cluster.Witness, err error) {
	err = h.inRound(ctx, func(r *replica.Replica) { w = r.Witness() })
	w.Cluster = h.cfg.ClusterID
	return w, err
}

// hearMembers begins to ask those members that are not asked yet. If hold is set, their messages
// wait for the first answer. A member that is added later knows no earlier life of this one.
func (h *Host) hearMembers(members []cluster.Member, hold bool) {
	for _, m := range members {
		if _, known := h.hearings.Load(m.ID); known || m.ID == h.cfg.MemberID ||
			h.cfg.Witnesses.Ask == nil {
			continue
		}
		g := &hearing{wake: newSignal(), heard: make(chan struct{})}
		g.release = sync.OnceFunc(func() { close(g.heard) })
		if !hold {
			g.release()
		}
		h.hearings.Store(m.ID, g)
		h.life.spawn(func() { h.hear(m, g) })
	}
}

func (h *Host) hear(m cluster.Member, g *hearing) {
	defer h.hearings.Delete(m.ID)
	defer g.release()
	id := m.ID
	notHeard := func(r *replica.Replica) {
		r.NotHeard(id)
		g.foreign.Store(nil)
	}
	defer h.loopBox.put(onLoop{notHeard})
	for pause := hearSoon; !h.Removed(m.ID); {
		if present, ok := h.View().Cluster.Member(m.ID); ok {
			m = present
		}
		if w, err := h.cfg.Witnesses.Ask(h.life.ctx, h.located(m)); err == nil {
			if h.inRound(h.life.ctx, func(r *replica.Replica) {
				r.Hear(w)
				g.foreign.Store(r.OtherHistory(id))
				if w.Run != nil && len(h.Awaited()) > 0 && r.OtherHistory(id) == nil {
					h.hearMembers(w.Run.Voters, false) // an older copy may not know all of them
				}
			}) != nil {
				return
			}
			g.release()
			if pause = hearEvery; h.Verdict().Sick() {
				pause = hearSoon
			}
		} else if h.inRound(h.life.ctx, notHeard) != nil {
			return
		} else if errors.Is(err, cluster.ErrStarting) {
			h.loopBox.put(onLoop{func(r *replica.Replica) { r.PeerStarts(id) }})
		}
		select {
		case <-h.life.stop:
			return
		case <-g.wake:
		case <-time.After(clock.UntilNext(pause)):
		}
	}
}

// awaitWitness waits until the replica has heard what a member remembers of this one.
func (h *Host) awaitWitness(ctx context.Context, id cluster.ID) error {
	v, ok := h.hearings.Load(id)
	if !ok {
		return nil
	}
	g := v.(*hearing)
	select {
	case <-g.heard:
		return nil
	default:
	}
	g.wake.raise()
	select {
	case <-g.heard:
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(holdWithin):
		h.cfg.Logger.Warn("a member sends messages, but does not answer at its peer URLs: it "+
			"cannot confirm that this member has all its data", "remote-peer-id", id.String())
		g.release()
	}
	return nil
}

// progressSaver stores what the replica remembers of other members, until the host stops.
func (h *Host) progressSaver() {
	sameTerm := func(a, b cluster.Progress) bool { return a.Member == b.Member && a.Term == b.Term }
	for last := -saveEvery; h.pause(h.life.ctx, clock.UntilNext(hearEvery)) == nil; {
		w, err := h.Witness(h.life.ctx)
		if err != nil {
			return
		}
		due := (h.now() - last).Round(hearEvery) >= saveEvery
		if due || !slices.EqualFunc(w.Others, h.saved.progress, sameTerm) {
			last = h.now()
			h.saveProgress(w.Others)
		}
	}
}

// savedProgress belongs to progressSaver, and then to Stop.
type savedProgress struct {
	progress []cluster.Progress
	current  bool // the file has progress
	failing  bool
}

func (h *Host) saveProgress(all []cluster.Progress) {
	if h.cfg.Witnesses.Save == nil || h.saved.current && slices.Equal(all, h.saved.progress) ||
		h.Failed() != nil || h.DataLoss() != nil {
		return
	}
	err := h.cfg.Witnesses.Save(all)
	if err == nil {
		h.saved.progress, h.saved.current = all, true
	} else if !h.saved.failing {
		h.cfg.Logger.Warn("failed to save the progress of the other members", "error", err.Error())
	}
	h.saved.failing = err != nil
}

// DataLoss returns cluster.Hearing.Refusal if the member has departed because of its data.
func (h *Host) DataLoss() error {
	if loss := h.dataLoss.Load(); loss != nil {
		return *loss
	}
	return nil
}

func (h *Host) leaveAfterLoss(loss error) {
	h.life.depart(func() {
		h.dataLoss.Store(&loss)
		h.cfg.Logger.Error("this member cannot take part with its data", "error", loss.Error())
	})
}

// OtherHistory returns what a member holds, if this one does not continue it. Otherwise it is nil.
func (h *Host) OtherHistory(id cluster.ID) *history.Position {
	if g, ok := h.hearings.Load(id); ok {
		return g.(*hearing).foreign.Load()
	}
	return nil
}

// Awaited returns the voters for which this member waits, because it has an older copy.
func (h *Host) Awaited() []cluster.ID {
	if e := h.olderCopy.Load(); e != nil {
		return e.Awaited
	}
	return nil
}

func (h *Host) noteOlderCopy(e *replica.OlderCopy) {
	h.olderCopy.Store(e)
	if len(e.Awaited) == 0 {
		h.cfg.Logger.Info("all voters have answered: this member follows the longest log")
		return
	}
	h.cfg.Logger.Warn("this member has an older copy of its data, and waits without a vote until "+
		"all voters answer: start them, or run `cairn doctor`", "awaited", cluster.Join(e.Awaited))
}
