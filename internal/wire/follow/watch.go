package follow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Each range has its own watch, and any of them may lag. So the follower chooses a target revision,
// and gives an update when each range is known at that revision. A quiet watch says nothing, so a
// read without values has to show that its range has not changed. A request for progress would be
// cheaper, but etcd's proxy ignores it, and old releases of etcd answer it too early.

const (
	maxParallelReads = 16
	// maxResponses bounds the responses of a watch that wait. They share the reads of one update.
	maxResponses = 64
	// maxPendingBytes bounds the changes of a range that wait for the target. A list replaces more.
	maxPendingBytes = 64 << 20
	bytesOfAChange  = 200 // beside its key and value
)

// watch is that of one part.
type watch struct {
	cancel    context.CancelFunc
	responses chan Response

	pending []Change  // those after the revision of the copy
	bytes   int64     // of pending
	reached int64     // the copy and pending have all changes up to this revision
	behind  bool      // a read has shown that a response is on its way
	end     *Response // with the error that has ended the watch
}

func (p *part) stopWatch() {
	if p.watch != nil {
		p.watch.cancel()
		p.watch = nil
	}
}

func (f *Follower) startWatches(ctx context.Context) {
	capacity := maxResponses
	if f.cfg.ChangesOnly {
		capacity = 1 // the client's own buffer has the bound that its user has chosen
	}
	for _, p := range f.parts {
		if p.watch != nil {
			continue
		}
		ctx, cancel := context.WithCancel(ctx)
		w := &watch{cancel: cancel, responses: make(chan Response, capacity),
			reached: f.at.Revision}
		p.watch, f.watchedAt = w, f.at.Revision
		responses := f.source.Watch(ctx, p.Range, f.at)
		go func() {
			for r := range responses {
				select {
				case w.responses <- r:
					f.wake()
				case <-ctx.Done():
					return
				}
			}
		}()
	}
}

// receive takes the responses that wait, but none beyond the target.
func (f *Follower) receive(w *watch) {
	for range len(w.responses) {
		if f.target != 0 && w.reached >= f.target {
			return
		}
		r := <-w.responses
		if r.Err != nil {
			w.end = &r
			return
		}
		f.progressed, w.behind = true, false
		known := w.reached // a read may have been faster than the watch
		for _, e := range r.Events {
			r.Revision = e.Kv.ModRevision // the header may be ahead of the events
			if e.Kv.ModRevision <= known {
				continue
			}
			c := Change{Put, e.Kv}
			if e.Type == mvccpb.Event_DELETE {
				c.Kind = Deleted
			}
			w.pending, w.bytes = append(w.pending, c), w.bytes+bytesOf(c)
		}
		w.reached = max(w.reached, r.Revision)
	}
}

func bytesOf(c Change) int64 { return sizeOf(c.KV) + bytesOfAChange }

// chooseTarget returns the revision of the newest change that waits. Without one, it returns the
// revision that all watches have reached, or 0 if there is nothing to tell.
func (f *Follower) chooseTarget() int64 {
	newest, reached := int64(0), f.parts[0].watch.reached
	for _, p := range f.parts {
		reached = min(reached, p.watch.reached)
		if n := len(p.watch.pending); n > 0 {
			newest = max(newest, p.watch.pending[n-1].KV.ModRevision)
		}
	}
	if newest == 0 && !f.progressed {
		return 0
	}
	return max(newest, reached)
}

// advance returns the next update, or one with the revision 0 if it has to wait for a watch.
func (f *Follower) advance(ctx context.Context) (Update, error) {
	for _, p := range f.parts {
		f.receive(p.watch)
	}
	if f.target == 0 {
		f.target = f.chooseTarget()
	}
	for _, p := range f.parts {
		if w := p.watch; w.end != nil && (f.target == 0 || w.reached < f.target) {
			return Update{}, f.judgeEnd(*w.end)
		}
	}
	if f.target == 0 {
		return Update{}, nil
	}

	if err := f.confirmQuietParts(ctx); err != nil {
		return Update{}, err
	}
	complete := true
	for _, p := range f.parts {
		if p.watch.reached < f.target && p.watch.bytes > maxPendingBytes {
			f.fallBack(outdated)
			return Update{}, rpctypes.ErrCompacted
		}
		complete = complete && p.watch.reached >= f.target
	}
	if !complete {
		return Update{}, nil
	}
	return f.commit()
}

// judgeEnd notes what the end of a watch says about the history.
func (f *Follower) judgeEnd(end Response) error {
	switch {
	case end.Restored:
		f.fallBack(restored)
	case errors.Is(end.Err, rpctypes.ErrCompacted) && f.at.Revision == f.watchedAt:
		f.fallBack(outdated) // otherwise only this watch may have been behind the copy
	}
	return end.Err
}

// confirmQuietParts asks whether the parts that lack the target have changed until then.
func (f *Follower) confirmQuietParts(ctx context.Context) error {
	var reads sync.WaitGroup
	slots := make(chan struct{}, maxParallelReads)
	errs := make([]error, len(f.parts))
	for i, p := range f.parts {
		if p.watch.reached >= f.target || p.watch.behind {
			continue
		}
		slots <- struct{}{}
		reads.Go(func() {
			errs[i] = f.confirm(ctx, p)
			<-slots
		})
	}
	reads.Wait()
	err := cmp.Or(errs...)
	if errors.Is(err, rpctypes.ErrCompacted) {
		return f.moveTarget(ctx)
	}
	return f.judgeRead(err)
}

// confirm compares a part with the cluster at the target. If no key there is newer than the part,
// the part has all of them. If their number is the same, too, it has no others.
func (f *Follower) confirm(ctx context.Context, p *part) error {
	w := p.watch
	count, err := f.source.Count(ctx,
		Query{Range: p.Range, Revision: f.target, WrittenAfter: w.reached})
	if err != nil {
		return err
	}
	if f.at.IsGone(count.Now) {
		return rpctypes.ErrFutureRev
	}
	w.behind = count.Written || count.Keys != p.totalAfter(w.pending)
	if !w.behind {
		w.reached = f.target
	}
	return nil
}

// moveTarget replaces a target that a compaction has passed. The watches may still be whole.
func (f *Follower) moveTarget(ctx context.Context) error {
	count, err := f.source.Count(ctx, Query{Range: f.parts[0].Range})
	if err != nil {
		return err
	}
	if f.at.IsGone(count.Now) || count.Now.Revision <= f.target {
		return f.judgeRead(rpctypes.ErrFutureRev)
	}
	f.target = count.Now.Revision
	f.wake()
	return nil
}

// commit applies the changes up to the target.
func (f *Follower) commit() (Update, error) {
	due := make([][]Change, len(f.parts))
	for i, p := range f.parts {
		due[i] = p.watch.pending
		if later := slices.IndexFunc(due[i], f.isAfterTarget); later >= 0 {
			due[i] = due[i][:later]
		}
		if f.cfg.MaxKeys == 0 && f.cfg.MaxBytes == 0 {
			continue
		}
		keys, bytes := p.sizeAfter(f.cfg, due[i])
		if err := f.cfg.checkSize(p.Range, keys, bytes); err != nil {
			f.fallBack(outdated)
			return Update{}, err
		}
	}

	for i, p := range f.parts {
		p.total = p.totalAfter(due[i])
		for _, c := range due[i] {
			p.watch.bytes -= bytesOf(c)
			if !f.cfg.keeps(c) {
				c.Kind = Deleted
			}
			p.apply(c, !f.cfg.ChangesOnly)
		}
		p.watch.pending = append([]Change(nil), p.watch.pending[len(due[i]):]...)
	}
	u := Update{Changes: slices.Concat(due...), Revision: f.target}
	slices.SortStableFunc(u.Changes, func(a, b Change) int {
		return cmp.Compare(a.KV.ModRevision, b.KV.ModRevision)
	})
	f.at.Revision, f.target, f.progressed = f.target, 0, false
	return u, nil
}

func (f *Follower) isAfterTarget(c Change) bool { return c.KV.ModRevision > f.target }
