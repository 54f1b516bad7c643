package undo

import (
	"cmp"
	"context"
	"errors"
	"path"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// This file decides about deleted keys whose leases still live. The owner of such a key may have
// let it go, to release a lock or to deregister. It would not notice that the key is back. A task
// is similar: a worker may have finished it.

func mayBeLetGo(deleted *client.KeyValue) bool {
	return deleted.Lease != 0 || layoutRoleOf(deleted) == keylayout.RoleTask
}

// leasedKeys holds such keys back until the changes since the moment are read.
type leasedKeys struct {
	writes bulk.Spool
	// newest has the last revision that has added a key to their places, or 0.
	newest map[leasedPlace]int64
	// inQueue says that the plan's prefix is that of a queue, NAME/. Its claims are not below it.
	inQueue bool
}

// leasedPlace is where one owner keeps keys of one kind.
type leasedPlace struct {
	lease  int64
	folder string
}

func placeOf(key string, lease int64) leasedPlace {
	folder, _ := path.Split(key)
	return leasedPlace{lease, folder}
}

func (l *leasedKeys) add(w bulk.Write, prefix string) error {
	l.inQueue = l.inQueue || (w.Lease == 0 && placeOf(w.Key, 0).folder == prefix)
	if len(l.newest) < maxLeases {
		l.newest[placeOf(w.Key, w.Lease)] = 0
	}
	return l.writes.Add(w)
}

// finishedTask is the value of a deletion by which a worker has ended a task.
const finishedTask = "finished"

// judgeLeased adds the keys that a mistake has deleted. If the history cannot tell, a key with a
// lease stays away, and a task comes back: a lock must not have two holders, but a task may run
// twice.
func (p *Plan) judgeLeased(ctx context.Context) error {
	events := &bulk.Spool{Order: func(a, b bulk.Write) int {
		return cmp.Or(bulk.ByKey(a, b), cmp.Compare(a.Seen, b.Seen))
	}}
	defer events.Close()
	deletions := &bulk.Spool{Order: func(a, b bulk.Write) int {
		return cmp.Or(bulk.ByKey(a, b), cmp.Compare(b.Created, a.Created), // the last one first
			cmp.Compare(b.Value, a.Value)) // and finishedTask before the bare deletion
	}}
	defer deletions.Close()
	mistakes, err := p.readLeased(ctx, events)
	if err == nil {
		err = p.leased.sortOut(events, deletions)
	}
	if err != nil {
		return err
	}

	judge := func(old, last *client.KeyValue) error {
		if old == nil {
			return nil
		}
		s := Step{Key: string(old.Key), Action: BringBack, Old: old, Lease: old.Lease}
		switch deletedAt := last.GetCreateRevision(); {
		case string(last.GetValue()) == finishedTask:
			s.Left = Finished
		case old.Lease == 0: // a task
			return p.add(s, s.write())
		case !mistakes[deletedAt] || last.Lease != old.Lease: // also if the history has lost it
			s.Left = Released
		case p.leased.newest[placeOf(s.Key, s.Lease)] > deletedAt: // its owner may have replaced it
			s.Left = Released
		case p.choice.Preview != nil && deletedAt > p.choice.Preview.Revision:
			s.Left = ChangedLater
		default:
			return p.add(s, s.write())
		}
		return p.onStep(s)
	}
	return bulk.JoinKeys(p.leased.writes.Keys(), deletions.Keys(), judge)
}

// readLeased collects the creations and deletions of the keys that may be let go. Seen is the
// revision of each. The result has the revisions that were mistakes.
func (p *Plan) readLeased(ctx context.Context, events *bulk.Spool) (map[int64]bool, error) {
	mistakes := map[int64]bool{}
	var request deletionRequest
	err := p.changesWithClaims(ctx, func(c Change) error {
		event := bulk.Write{Key: string(c.Kv.Key), Seen: c.Revision, Delete: c.Deleted}
		if request.endsTask(c) {
			event.Key, event.Value = string(request.last.Key), finishedTask
		}
		request.add(c)
		if request.isMistake() {
			mistakes[c.Revision] = true
		} else {
			delete(mistakes, c.Revision)
		}

		version := c.Kv
		if c.Deleted {
			version = c.Previous
		}
		switch {
		case event.Value == finishedTask:
		case version == nil, !c.Deleted && version.Version > 1:
			return nil
		case roleOf(version) != "" || !mayBeLetGo(version):
			return nil
		default:
			event.Lease = version.Lease
		}
		return events.Add(event)
	})
	if errors.Is(err, ErrIncomplete) {
		err = nil
	}
	return mistakes, err
}

// changesWithClaims reads the changes of the plan's prefix. For a queue, it adds its claims if the
// user may read them: only they tell a finished task from a deleted one.
func (p *Plan) changesWithClaims(ctx context.Context, each func(Change) error) error {
	whole := Range{Prefix: p.choice.Prefix, Exact: p.choice.Exact} // a pattern may hide a key
	if p.leased.inQueue {
		err := p.source.Changes(ctx, Range{Prefix: strings.TrimSuffix(whole.Prefix, "/")}, each)
		if !errors.Is(err, rpctypes.ErrPermissionDenied) {
			return err
		}
	}
	return p.source.Changes(ctx, whole, each)
}

// sortOut notes the new keys, and passes the deletions on, with their revisions in Created. A key
// that only comes back, as in an earlier undo, is not new.
func (l *leasedKeys) sortOut(events, deletions *bulk.Spool) error {
	lastKey := ""
	return events.Each(func(w bulk.Write) error {
		isFirst := w.Key != lastKey
		lastKey = w.Key
		if w.Delete {
			return deletions.Add(bulk.Write{Key: w.Key, Value: w.Value, Lease: w.Lease,
				Created: w.Seen})
		}
		place := placeOf(w.Key, w.Lease)
		if newest, wanted := l.newest[place]; wanted && isFirst {
			l.newest[place] = max(newest, w.Seen)
		}
		return nil
	})
}
