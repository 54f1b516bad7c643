// Package follow keeps a copy of ranges of keys, all at one revision, through outages, compactions
// and restores. Client.Follower of package client makes a Follower:
//
//	f := c.Follower(follow.Config{Ranges: []follow.Range{follow.Prefix("app/")}})
//	for update, err := range f.Updates(client.WithRequireLeader(ctx)) {
//		if err != nil {
//			report(err) // the copy stays as it is. The follower pauses, and tries again
//			continue
//		}
//		use(update.Changes, f.Keys(follow.Prefix("app/")))
//	}
//
// A follower lists the keys once, and then watches them. After an error, it goes on at its
// revision, so that it misses no deletion. It lists the keys again only if the cluster lacks that
// part of the history, or has another one.
package follow

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	firstPause = 25 * time.Millisecond
	maxPause   = time.Second
)

// Config says what a Follower follows.
type Config struct {
	// Ranges may overlap. Then a key has a Change for each of its ranges.
	Ranges []Range
	// MaxKeys and MaxBytes bound each range: see TooLargeError. 0 means no bound.
	MaxKeys  int64
	MaxBytes int64 // of keys and values
	// Skip, if set, names keys that stay out of the copy and of its bounds. An update from a watch
	// still has their changes, because a write can turn a key of the copy into such a key.
	Skip func(*mvccpb.KeyValue) bool
	// Serializable lets a member without a quorum give the first list.
	Serializable bool
	// ChangesOnly is for a user with a copy of its own. The follower keeps only the names of the
	// keys, and Updates gives the first list in pages.
	ChangesOnly bool
}

// keeps reports whether the copy has the key after a change.
func (c Config) keeps(change Change) bool {
	return change.Kind == Put && (c.Skip == nil || !c.Skip(change.KV))
}

// Kind says what has happened to a key.
type Kind int

const (
	// Put means that the key is new, or was written.
	Put Kind = iota
	// Deleted means that the follower has seen the deletion of the key, or the end of its lease.
	Deleted
	// Vanished means that a new list lacks the key. The cluster may have been restored, emptied or
	// replaced, or a compaction has hidden the deletion. Package loss tells which.
	Vanished
)

// Change is the new state of a key. Unless it is a Put, KV has only Key and ModRevision.
type Change struct {
	Kind Kind
	KV   *mvccpb.KeyValue
}

// Update leads from one complete copy to the next. It may have no changes: then it confirms the
// copy, as after an error.
type Update struct {
	Changes []Change
	// Revision is that of the copy after the changes. It goes back after some restores. It is 0 for
	// a page of the first list that is not the last one: see Config.ChangesOnly.
	Revision int64
	// Listed says that the changes come from a list. Otherwise they are in the order of their
	// revisions.
	Listed bool
	// Forked says that the list comes from a cluster that does not continue the last copy. So a key
	// that has vanished may be lost.
	Forked bool
}

// state says what a Follower has to do next. A higher one includes the work of the lower ones.
type state int

const (
	watching    state = iota
	interrupted       // the watches have ended: ask whether the history is still there
	outdated          // list the keys again
	restored          // the same, but a key with a known revision may have another value
)

// Follower has a copy of ranges of keys. Only one goroutine may use it at a time.
type Follower struct {
	source Source
	cfg    Config
	parts  []*part
	at     Position // of the copy; zero before the first list
	forks  []Fork   // of the history of at
	state  state
	ready  chan struct{}

	target     int64 // the revision of the next update; 0 if none is chosen
	watchedAt  int64 // the revision of the copy when the watches last began
	progressed bool  // a watch has responded since the last update
}

// New returns a Follower that has not read anything yet.
func New(source Source, cfg Config) *Follower {
	f := &Follower{source: source, cfg: cfg, state: outdated, ready: make(chan struct{}, 1)}
	for _, r := range cfg.Ranges {
		f.parts = append(f.parts, &part{Range: r, known: map[string]stamp{}})
	}
	return f
}

// Position returns that of the copy. It is zero before the first list.
func (f *Follower) Position() Position { return f.at }

// Present returns the position of the copy, with the forks of its history.
func (f *Follower) Present() Present { return Present{f.at, f.forks} }

// Keys returns the copy of one of the follower's ranges, in the order of the keys. Nobody changes
// the result, so another goroutine may keep it.
func (f *Follower) Keys(r Range) []*mvccpb.KeyValue {
	for _, p := range f.parts {
		if p.Range == r {
			return p.sorted()
		}
	}
	return nil
}

// errStopped says that the reader has left the loop over Updates.
var errStopped = errors.New("the reader has stopped")

// Updates gives all keys, and then their changes. It also gives each error, and goes on after a
// pause unless the reader leaves the loop: retry.IsTransient tells an outage from a refusal. The
// end of ctx is the last error. A later loop goes on where this one has ended.
//
// A watch waits silently for a lost connection, and so does a read without a time limit.
func (f *Follower) Updates(ctx context.Context) iter.Seq2[Update, error] {
	return func(yield func(Update, error) bool) {
		defer f.Stop()
		emit := func(u Update) error {
			if !yield(u, nil) {
				return errStopped
			}
			return nil
		}
		for failures := 0; ; failures++ {
			began := time.Now()
			err := f.run(ctx, emit)
			switch {
			case errors.Is(err, errStopped):
				return
			case ctx.Err() != nil:
				yield(Update{}, ctx.Err())
				return
			case errors.Is(err, rpctypes.ErrCompacted): // the next attempt lists the keys
			case !yield(Update{}, err):
				return
			}
			// An update is no sign of health: a server may answer each read, and refuse the watch.
			if time.Since(began) > 2*maxPause {
				failures = 0
			}
			pause := clock.Backoff(firstPause, maxPause, failures)
			if clock.Sleep(ctx, pause-rand.N(pause/5)) != nil {
				yield(Update{}, ctx.Err())
				return
			}
		}
	}
}

// run gives updates until something fails.
func (f *Follower) run(ctx context.Context, emit func(Update) error) error {
	for {
		if err := f.step(ctx, emit, f.cfg.ChangesOnly); err != nil {
			return err
		}
		select {
		case <-f.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Ready and Poll replace Updates for a user with a loop of its own. Call Poll first, and then each
// time that this channel gives a value.
func (f *Follower) Ready() <-chan struct{} { return f.ready }

// Poll makes the reads that are due, and returns the next update. Its Revision is 0 if there is
// none. After an error, pause and call Poll again; rpctypes.ErrCompacted needs no report. The
// watches that Poll starts end with ctx, or with Stop.
func (f *Follower) Poll(ctx context.Context) (next Update, err error) {
	err = f.step(ctx, func(u Update) error {
		next = u
		return nil
	}, false)
	return next, err
}

// step gives at most one complete update, and waits for no watch.
func (f *Follower) step(ctx context.Context, emit func(Update) error, inPages bool) error {
	if len(f.parts) == 0 {
		return nil
	}
	if f.state == interrupted {
		if err := f.resume(ctx); err != nil {
			return err
		}
	}
	if f.state != watching {
		return f.list(ctx, emit, inPages)
	}
	f.startWatches(ctx)
	update, err := f.advance(ctx)
	if err != nil {
		f.Stop()
	}
	if errors.Is(err, ErrReconnected) { // no fault: the next step checks the copy
		f.wake()
		return nil
	}
	if err != nil {
		return err
	}
	if update.Revision == 0 {
		return nil
	}
	f.wake() // more responses may wait
	return emit(update)
}

func (f *Follower) wake() {
	select {
	case f.ready <- struct{}{}:
	default:
	}
}

// Stop ends the watches. The copy stays, and the next Poll goes on at its revision.
func (f *Follower) Stop() { f.fallBack(interrupted) }

func (f *Follower) fallBack(to state) {
	for _, p := range f.parts {
		p.stopWatch()
	}
	f.state, f.target, f.progressed = max(f.state, to), 0, false
}

// Add reads one more range, at the revision of the copy. The next Poll begins to watch it. If the
// error is rpctypes.ErrCompacted, that revision is gone: call Poll, and then Add again.
func (f *Follower) Add(ctx context.Context, r Range) error {
	if len(f.parts) == 0 { // no key depends on the old revision
		f.at, f.forks, f.state, f.target = Position{}, nil, watching, 0
	}
	if f.state >= outdated {
		return rpctypes.ErrCompacted
	}
	p, at, err := f.read(ctx, r, f.Present(), nil)
	if err != nil {
		return err
	}
	f.parts, f.at, f.forks = append(f.parts, p), at.Position, at.Forks
	f.wake()
	return nil
}

// Remove forgets a range.
func (f *Follower) Remove(r Range) {
	f.parts = slices.DeleteFunc(f.parts, func(p *part) bool {
		if p.Range == r {
			p.stopWatch()
		}
		return p.Range == r
	})
	f.wake() // the others may have waited for its watch
}
