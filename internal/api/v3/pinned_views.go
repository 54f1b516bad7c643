package v3

import (
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// pinnedViews keeps the views that the first pages of long ranges were read from. A client that
// reads the next pages at the same revision, as Kubernetes does, then finds the whole state of
// that revision. Without a pinned view, each key of an old revision has to be looked up in its
// history.
//
// A view holds all records in memory that were overwritten or evicted since. So it is dropped when
// these are many, and when no client has used it for a while.
type pinnedViews struct {
	newest func() mvcc.View

	mu    sync.Mutex
	views []pinned    // ordered by last use, the latest last
	timer *time.Timer // runs while there are views
}

type pinned struct {
	mvcc.View
	idle int // checks since the last use
}

const (
	maxPinnedViews = 8
	checkPinsEvery = time.Second
	maxIdleChecks  = 10
)

// read reads q from v, or from a pinned view if q asks for its revision. It also returns the
// moment of the view that it has used.
func (p *pinnedViews) read(v mvcc.View, q *wire.RangeRequest) (mvcc.Result, mvcc.Moment, error) {
	if q.Revision > 0 && q.Revision < v.Rev() {
		if err := v.CheckRev(q.Revision); err != nil {
			return mvcc.Result{Rev: v.Rev()}, v.Moment(), err
		}
		if old, ok := p.find(v, q.Revision); ok {
			res, err := old.Range(q)
			res.Rev = v.Rev()
			return res, old.Moment(), err
		}
	}
	res, err := v.Range(q)
	if err == nil && res.More && (q.Revision <= 0 || q.Revision == v.Rev()) {
		p.keep(v)
	}
	return res, v.Moment(), err
}

// viewFor is read for a stream, which reads in steps. It returns the view for them, and pins v if
// the limit of q leaves keys for a later page.
func (p *pinnedViews) viewFor(v mvcc.View, q *wire.RangeRequest) (mvcc.View, error) {
	if err := v.CheckRev(q.Revision); err != nil {
		return v, err
	}
	if q.Revision > 0 && q.Revision < v.Rev() {
		if old, ok := p.find(v, q.Revision); ok {
			return old, nil
		}
		return v, nil
	}
	if !q.CountOnly && q.Limit > 0 && int64(v.Count(wire.ParseRange(q.Key, q.End))) > q.Limit {
		p.keep(v)
	}
	return v, nil
}

// find returns the view of a revision, with the allowance of the newer view v.
func (p *pinnedViews) find(v mvcc.View, rev int64) (mvcc.View, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, old := range p.views {
		if old.Rev() == rev && !old.Outdated(v) {
			p.views = append(slices.Delete(p.views, i, i+1), pinned{View: old.View})
			return old.Within(v.Allowance()), true
		}
	}
	return mvcc.View{}, false
}

func (p *pinnedViews) keep(v mvcc.View) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.views = slices.DeleteFunc(p.views, func(old pinned) bool { return old.Rev() == v.Rev() })
	if len(p.views) == maxPinnedViews {
		p.views = slices.Delete(p.views, 0, 1)
	}
	p.views = append(p.views, pinned{View: v})
	if p.timer == nil {
		p.timer = time.AfterFunc(checkPinsEvery, p.check)
	}
}

// check drops the views that are not worth their memory.
func (p *pinnedViews) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.views {
		p.views[i].idle++
	}
	p.views = slices.DeleteFunc(p.views, func(old pinned) bool {
		return old.idle > maxIdleChecks || old.Outdated(p.newest())
	})
	if p.timer = nil; len(p.views) > 0 {
		p.timer = time.AfterFunc(checkPinsEvery, p.check)
	}
}

// close drops all views, which also ends the timer.
func (p *pinnedViews) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.views = nil; p.timer != nil && p.timer.Stop() {
		p.timer = nil
	}
}
