package queue

import (
	"cmp"
	"context"
	"strings"

	"github.com/cairn-kv/cairn/client"
)

const (
	// spareTasks are read beside those that a worker expects to need.
	spareTasks = 4
	// manyClaims take longer to read than a further request takes.
	manyClaims = 48
	// A page without a free task is followed by one that is pageGrowth times as long.
	pageGrowth  = 4
	longestPage = 10_000
)

// found is the result of a search.
type found struct {
	free     []choice // the oldest tasks that nobody has; none if the queue is paused
	paused   bool
	unmarked bool  // the queue lacks its mark
	rev      int64 // without a task: the revision since which the queue may have changed
}

func (w *worker) search(ctx context.Context) (found, error) {
	if w.claims > manyClaims {
		if free, err := w.searchBehindClaims(ctx); len(free) > 0 || err != nil {
			return found{free: free}, err
		}
	}
	return w.searchAll(ctx)
}

// searchAll reads the queue page by page, up to the first free task.
func (w *worker) searchAll(ctx context.Context) (found, error) {
	ids := allIDs
	if w.foreign.full() { // so the settings beside a queue cost nothing
		ids = taskIDs
	}
	limit, passed := w.passed+w.rivalry.choices+spareTasks, 0
	for rev := int64(0); ; {
		p, err := w.q.readPage(ctx, ids, limit)
		if err != nil {
			return found{}, err
		}
		moved, err := w.q.adoptStrays(ctx, p.keys)
		if err != nil {
			return found{}, err
		}
		if moved { // they may be older than the tasks of this page
			continue
		}
		if p.paused {
			return found{paused: true, unmarked: p.unmarked, rev: p.resp.Header.Revision}, nil
		}
		if rev == 0 {
			w.claims = p.claimsFromHere
		}
		rev = cmp.Or(rev, p.resp.Header.Revision)
		if err := w.q.deleteCounters(ctx, p.orphans()); err != nil {
			return found{}, err
		}

		free, before := w.freeOf(p)
		passed += before
		if len(free) > 0 || p.next == "" {
			w.passed = min(passed, w.claims+maxForeign, longestPage)
			return found{free: free, unmarked: p.unmarked, rev: rev}, nil
		}
		ids.from, limit = p.nextOwn(), min(pageGrowth*limit, longestPage)
	}
}

// searchBehindClaims reads only what follows the newest task with a claim. Up to there, it compares
// the numbers of tasks and claims. If they differ, an older task may be free, and it returns none.
// The claim of a task that somebody has deleted can hide an older task, until that claim ends.
func (w *worker) searchBehindClaims(ctx context.Context) ([]choice, error) {
	q := w.q
	newest, err := q.Client.Do(ctx, taskIDs.get(q.claimKey(""), client.Reverse(),
		client.WithLimit(1), client.WithKeysOnly()))
	if err != nil || len(newest.Get().Kvs) == 0 {
		return nil, err
	}
	next := strings.TrimPrefix(string(newest.Get().Kvs[0].Key), q.claimKey("")) + "\x00"
	older := idRange{taskIDs.from, next}
	p, err := q.readPage(ctx, idRange{next, taskIDs.to}, mostChoices+w.rivalry.choices,
		older.get(q.taskKey(""), client.WithCountOnly()),
		older.get(q.claimKey(""), client.WithCountOnly()))
	if err != nil {
		return nil, err
	}
	olderTasks, olderClaims := p.further(0).Count, p.further(1).Count
	if olderTasks != olderClaims || p.paused {
		return nil, nil
	}
	w.claims = int(olderClaims) + p.claimsFromHere
	free, _ := w.freeOf(p)
	return free, nil
}

// freeOf returns the tasks of a page that nobody has, and the number of keys before the first one.
func (w *worker) freeOf(p *page) (free []choice, before int) {
	for _, kv := range p.keys {
		id := w.q.idOf(kv)
		switch {
		case !isTask(id, kv):
			w.foreign.note(kv)
		case p.claims[id] == nil:
			free = append(free, choice{id, kv, p.counters[id]})
		}
		if len(free) == 0 {
			before++
		}
	}
	return free, before
}
