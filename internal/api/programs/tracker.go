// Package programs keeps a member's view of the services, jobs and queues of its clients. Package
// overview judges the keys. This one finds them, bounds their memory, and says who may see what.
//
// It has no goroutine, and the writer does not know of it. Each caller brings the view up to date,
// by a visit of the keys that have changed since the last call. So a member that nobody asks does
// no work, and only the first call for a database visits all keys.
package programs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// maxWait bounds the wait of a call for other calls, and then its own visit of keys. The next
	// call goes on from there. Prometheus gives a scrape 10 s.
	maxWait = 2 * time.Second
	// keepReport is how long calls share a report while no key of a program changes.
	keepReport = time.Second
	// retryTooMany is the pause before all keys are visited again for a subject that was too many.
	retryTooMany = time.Minute
)

// Unknown says why a member has no report. The values are stable: the API has them.
type Unknown string

// These are the reasons.
const (
	Unhealthy  Unknown = "unhealthy"  // the keys of the member may be old
	Loading    Unknown = "loading"    // it has not visited all keys yet
	TooMany    Unknown = "too-many"   // the keys of a subject exceed their memory: see Snapshot
	Unreadable Unknown = "unreadable" // its disk does not give a value
)

// Snapshot is what a member knows at one time. Nobody changes it.
type Snapshot struct {
	Report   *overview.Report // nil if Unknown is set
	Unknown  Unknown
	Revision int64
	Time     time.Time
	// TooMany has the subjects of which the report has nothing, because their keys exceed their
	// memory. It is unknown how those are.
	TooMany []overview.Subject
	// Partial has the names of the queues of which the report counts only the oldest tasks.
	Partial map[string]bool
	Tasks   []overview.Task // only from WithTasks
}

// UnknownOf says why the snapshot does not tell of a subject, or of all if that is empty.
func (s Snapshot) UnknownOf(subject overview.Subject) Unknown {
	if slices.Contains(s.TooMany, subject) || (subject == "" && len(s.TooMany) > 0) {
		return TooMany
	}
	return s.Unknown
}

// Config is what a Tracker needs of its member.
type Config struct {
	KV func() mvcc.View
	// Current reports whether the member follows a leader, and is not far behind it.
	Current func() bool
	// MaxBytes bounds the memory of the view.
	MaxBytes int64
}

// Tracker keeps the view. It is safe for concurrent use.
type Tracker struct {
	cfg  Config
	turn chan struct{} // has an element while a call uses the other fields

	scout   scout
	keys    *heldKeys
	latest  mvcc.Checkpoint // of the last call
	synced  mvcc.Checkpoint // keys has all changes up to it
	began   mvcc.Checkpoint // at which the present visit has begun
	resume  string          // the key at which it goes on; "" if there is no such visit
	retryAt time.Time       // zero unless a whole visit has left out a subject
	shared  Snapshot

	now func() time.Time
}

// NewTracker returns a tracker that has read nothing yet.
func NewTracker(cfg Config) *Tracker {
	return &Tracker{cfg: cfg, turn: make(chan struct{}, 1), now: time.Now}
}

// Snapshot returns how the programs are now.
func (t *Tracker) Snapshot(ctx context.Context) Snapshot { return t.WithTasks(ctx, "", 0) }

// WithTasks is Snapshot with the oldest tasks of a queue, at most perState of each state.
func (t *Tracker) WithTasks(ctx context.Context, queue string, perState int) Snapshot {
	return t.inTurn(ctx, func(kv mvcc.View) Snapshot { return t.snapshot(kv, queue, perState) })
}

// ForProblems is Snapshot for a caller that needs only the problems. It costs next to nothing while
// the cluster has no program that can have one.
func (t *Tracker) ForProblems(ctx context.Context) Snapshot {
	return t.inTurn(ctx, func(kv mvcc.View) Snapshot {
		if !t.scout.findsProgram(kv) {
			return Snapshot{Report: &overview.Report{}, Revision: kv.Rev(), Time: t.now()}
		}
		return t.snapshot(kv, "", 0)
	})
}

func (t *Tracker) inTurn(ctx context.Context, look func(mvcc.View) Snapshot) Snapshot {
	if !t.cfg.Current() {
		return Snapshot{Unknown: Unhealthy}
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return Snapshot{Unknown: Loading}
	}
	return look(t.cfg.KV().Unnoticed())
}

func (t *Tracker) snapshot(kv mvcc.View, queue string, perState int) Snapshot {
	if !t.retryAt.IsZero() && !t.now().Before(t.retryAt) {
		t.forget()
	}
	switch err := t.sync(kv, t.now().Add(maxWait)); {
	case errors.Is(err, errLate), errors.Is(err, wire.ErrCompacted): // a newer view has the value
		return Snapshot{Unknown: Loading}
	case err != nil:
		return Snapshot{Unknown: Unreadable}
	}
	if len(t.keys.tooMany) > 0 && t.retryAt.IsZero() {
		t.retryAt = t.now().Add(retryTooMany)
	}

	now := t.now()
	if t.keys.takeChanged() || t.shared.Report == nil || now.Sub(t.shared.Time) >= keepReport {
		t.shared = Snapshot{Report: t.keys.view.At(now), Time: now,
			TooMany: slices.Clone(t.keys.tooMany)}
	}
	t.shared.Revision, t.shared.Partial = kv.Rev(), t.keys.partialQueues()
	snapshot := t.shared
	if queue != "" {
		snapshot.Tasks = t.keys.view.Tasks(queue, perState)
	}
	return snapshot
}

func (t *Tracker) forget() {
	t.keys, t.shared = newHeldKeys(t.cfg.MaxBytes), Snapshot{}
	t.synced, t.resume, t.retryAt = mvcc.Checkpoint{}, "", time.Time{}
}

var errLate = errors.New("the time of the call is over")

// sync makes the held keys equal to those of kv.
func (t *Tracker) sync(kv mvcc.View, deadline time.Time) error {
	if !kv.Follows(t.latest) { // a snapshot or a heal has replaced the database
		t.forget()
	}
	t.latest = kv.Checkpoint()

	// A visit that an earlier call has begun has seen older views, so another one follows it.
	for t.resume != "" || t.synced != t.latest {
		if t.resume == "" {
			t.began = t.latest
		}
		if err := t.visit(kv, deadline); err != nil {
			return err
		}
		t.synced, t.resume = t.began, ""
	}
	return t.keys.refill(kv)
}

func (t *Tracker) visit(kv mvcc.View, deadline time.Time) (err error) {
	kv.EachWrittenSince(t.synced, t.resume, func(r wire.Range) bool {
		err = t.keys.update(kv, r, t.synced.Rev())
		if err != nil {
			return false
		}
		t.resume = r.Hi
		if t.now().After(deadline) && r.Hi != "" {
			err = errLate
		}
		return err == nil
	})
	return err
}
