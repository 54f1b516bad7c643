package follow

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// list reads all ranges at the current revision, and gives what is different. After an error, the
// copy is as before.
func (f *Follower) list(ctx context.Context, emit func(Update) error, inPages bool) error {
	var at Present
	var puts []Change
	fresh := make([]*part, len(f.parts))
	for i, old := range f.parts {
		each := func(kv *mvccpb.KeyValue) error {
			if old.known[string(kv.Key)] == stampOf(kv) && f.state != restored {
				return nil
			}
			puts = append(puts, Change{Put, kv})
			if !inPages || f.at.Revision != 0 || len(f.parts) > 1 || len(puts) < paging.First {
				return nil
			}
			page := puts
			puts = nil
			for _, c := range page { // the reader has them, even if this list fails
				old.apply(c, false)
			}
			return emit(Update{Changes: page, Listed: true})
		}
		var err error
		if fresh[i], at, err = f.read(ctx, old.Range, at, each); err != nil {
			return err
		}
	}

	var changes []Change
	for i, old := range f.parts {
		changes = append(changes, vanished(old, fresh[i], at.Revision)...)
	}
	forked := f.state == restored && at.Contains(f.at) != Yes
	f.parts, f.at, f.forks, f.state = fresh, at.Position, at.Forks, watching
	f.wake() // the next step starts the watches
	return emit(Update{Changes: append(changes, puts...), Revision: at.Revision, Listed: true,
		Forked: forked})
}

func vanished(old, fresh *part, revision int64) (changes []Change) {
	var keys []string
	for key := range old.known {
		if _, found := fresh.known[key]; !found {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		changes = append(changes,
			Change{Vanished, &mvccpb.KeyValue{Key: []byte(key), ModRevision: revision}})
	}
	return changes
}

// read makes the copy of a range at a position. If that is zero, it takes the current one.
func (f *Follower) read(
	ctx context.Context, r Range, at Present, each func(*mvccpb.KeyValue) error,
) (*part, Present, error) {
	q := Query{Range: r, Revision: at.Revision,
		Serializable: f.cfg.Serializable && f.at.Revision == 0 && at.Revision == 0}
	count, err := f.source.Count(ctx, q)
	switch {
	case err != nil:
		return nil, at, f.judgeRead(err)
	case at.IsGone(count.Now):
		return nil, at, f.judgeRead(rpctypes.ErrFutureRev)
	case at.Revision == 0:
		at, q.Revision = Present{count.Now, count.Forks}, count.Now.Revision
		if f.at.IsGone(at.Position) {
			f.fallBack(restored)
		}
	}
	expected := count.Keys
	if f.cfg.Skip != nil {
		expected = 0 // only the list can tell
	}
	if err := f.cfg.checkSize(r, expected, 0); err != nil {
		return nil, at, err
	}

	p := &part{Range: r, known: make(map[string]stamp, expected), total: count.Keys}
	for kv, err := range f.source.List(ctx, q) {
		if err != nil {
			return nil, at, f.judgeRead(err)
		}
		if !f.cfg.keeps(Change{Put, kv}) {
			continue
		}
		p.apply(Change{Put, kv}, false)
		if !f.cfg.ChangesOnly {
			p.kvs = append(p.kvs, kv)
		}
		err = f.cfg.checkSize(r, int64(len(p.known)), p.bytes)
		if err == nil && each != nil {
			err = each(kv)
		}
		if err != nil {
			return nil, at, err
		}
	}
	return p, at, nil
}

// judgeRead notes what the error of a read at a known revision says about the history.
func (f *Follower) judgeRead(err error) error {
	switch {
	case errors.Is(err, rpctypes.ErrFutureRev):
		f.fallBack(restored)
		return rpctypes.ErrCompacted
	case errors.Is(err, rpctypes.ErrCompacted):
		f.fallBack(outdated)
	}
	return err
}

// resume finds out whether the watches can go on at the revision of the copy. If so, the next
// update has the current revision: after an error, the reader must not take an old copy for new.
func (f *Follower) resume(ctx context.Context) error {
	count, err := f.source.Count(ctx, Query{Range: f.parts[0].Range, Revision: f.at.Revision})
	if err == nil && f.at.IsGone(count.Now) {
		err = rpctypes.ErrFutureRev
	}
	// The keys of a user with a copy of its own may be many, so it relies on the ID of the history.
	sameHistory := f.at.History != "" && f.at.History == count.Now.History
	if err == nil && (!sameHistory || !f.cfg.ChangesOnly) {
		err = f.verify(ctx)
	}
	if err == nil {
		f.at.History, f.forks = count.Now.History, count.Forks // only some members may tell it
		f.state, f.target = watching, count.Now.Revision
		return nil
	}
	if err = f.judgeRead(err); errors.Is(err, rpctypes.ErrCompacted) {
		return nil
	}
	return err
}

// verify compares the copy with the cluster at the same revision. An emptied etcd, or a cluster
// that runs on an older copy of its files, has its old IDs. It may have passed that revision again:
// then only its keys show another history.
func (f *Follower) verify(ctx context.Context) error {
	for _, p := range f.parts {
		now, _, err := f.read(ctx, p.Range, f.Present(), nil)
		_, tooLarge := errors.AsType[*TooLargeError](err)
		if tooLarge || (err == nil && !p.equal(now)) {
			return rpctypes.ErrFutureRev
		}
		if err != nil {
			return err
		}
	}
	return nil
}
