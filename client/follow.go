package client

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// followRetry is the longest pause after a list that could not be read.
const followRetry = time.Second

// step is what follow gives at once.
type step struct {
	changes []kvChange
	// rev is the revision that the reader knows completely after this step. It is 0 while the first
	// list is not complete.
	rev int64
	// watched says that the changes are whole revisions, in their order. Otherwise they are a list.
	watched bool
}

// kvChange is the new state of a key. kv has only Key and ModRevision for a deletion.
type kvChange struct {
	kv      *KeyValue
	deleted bool
}

// follow gives all keys with a prefix, and then their changes. If a compaction or a restore is in
// the way, it reads the keys again and gives what is different. It ends with an error that does not
// heal: ctx has ended, or the server refuses the reads.
func (c *Client) follow(ctx context.Context, prefix string) iter.Seq2[step, error] {
	return func(yield func(step, error) bool) {
		f := &follower{c: c, prefix: prefix, known: map[string]int64{}, yield: yield}
		for failures := 0; ; failures++ {
			began := time.Now()
			err := f.run(ctx)
			if errors.Is(err, errStopped) {
				return
			}
			if ctx.Err() != nil || c.ctx.Err() != nil || !heals(err) {
				yield(step{}, c.explain(err, "follow prefix "+prefix))
				return
			}
			if time.Since(began) > 2*followRetry {
				failures = 0
			}
			pause := clock.Backoff(defaultBackoff, followRetry, failures)
			if clock.Sleep(ctx, jitter(pause, defaultBackoffJitter)) != nil {
				yield(step{}, ctx.Err())
				return
			}
		}
	}
}

// heals reports whether it helps to begin again after err.
func heals(err error) bool {
	return errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, rpctypes.ErrNoLeader) ||
		RateLimited(err) || OutcomeUnknown(err)
}

// errStopped ends a follower whose reader has left the loop.
var errStopped = errors.New("the reader has stopped")

// follower is one loop over follow.
type follower struct {
	c      *Client
	prefix string
	known  map[string]int64 // the mod revision of each key that the reader has
	synced bool             // the reader has had a complete list
	seen   history          // up to the last step
	yield  func(step, error) bool
	// restored says that the cluster was restored from a backup since the last list. A key with the
	// same revision may have another value then.
	restored bool
}

func (f *follower) give(s step) error {
	for _, c := range s.changes {
		if c.deleted {
			delete(f.known, string(c.kv.Key))
		} else {
			f.known[string(c.kv.Key)] = c.kv.ModRevision
		}
	}
	if !f.yield(s, nil) {
		return errStopped
	}
	return nil
}

// run reads the keys and watches them, until one of that fails.
func (f *follower) run(ctx context.Context) error {
	if err := f.list(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for resp := range f.c.Watch(ctx, f.prefix, WithPrefix(), WithRev(f.seen.rev+1),
		WithProgressNotify(), func(op *Op) { op.seen = f.seen }) {
		if err := resp.Err(); err != nil {
			f.restored = f.restored || resp.restored
			return err
		}
		s := step{rev: resp.Header.GetRevision(), watched: true}
		for _, ev := range resp.Events {
			s.rev = ev.Kv.ModRevision // later events may not have arrived yet
			s.changes = append(s.changes, kvChange{ev.Kv, ev.Type == EventTypeDelete})
		}
		s.rev = max(s.rev, f.seen.rev) // this member may lag behind the last one
		f.seen.rev = s.rev
		if err := f.give(s); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return ErrWatcherClosed
}

// list gives the deletions, and the keys that the reader does not know as they are now.
func (f *follower) list(ctx context.Context) error {
	first, err := f.c.KV.Get(ctx, f.prefix, WithPrefix(), WithCountOnly())
	if err != nil {
		return err
	}
	rev := first.Header.Revision
	f.restored = f.restored || f.seen.isGone(first.Header)
	present := make(map[string]bool, first.Count)
	var s step
	for kv, err := range f.c.Prefix(ctx, f.prefix, WithRev(rev)) {
		if errors.Is(err, rpctypes.ErrFutureRev) { // restored since the first read
			f.restored = true
			return rpctypes.ErrCompacted
		}
		if err != nil {
			return err
		}
		key := string(kv.Key)
		present[key] = true
		if f.known[key] == kv.ModRevision && !f.restored {
			continue
		}
		s.changes = append(s.changes, kvChange{kv: kv})
		if !f.synced && len(s.changes) == paging.First { // the first list comes page by page
			if err := f.give(s); err != nil {
				return err
			}
			s = step{}
		}
	}
	var gone []kvChange
	for _, key := range slices.Sorted(maps.Keys(f.known)) {
		if !present[key] {
			gone = append(gone, kvChange{&KeyValue{Key: []byte(key), ModRevision: rev}, true})
		}
	}
	s.changes = append(gone, s.changes...)
	f.synced, f.restored, s.rev = true, false, rev
	f.seen = history{first.Header.ClusterId, rev}
	return f.give(s)
}
