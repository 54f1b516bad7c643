package queue

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// worker is one loop over the tasks, for as long as its session lasts.
type worker struct {
	q       Queue
	s       *concurrency.Session
	open    atomic.Int64 // tasks that the program has got, and has not ended
	claims  int          // of all workers, at the last search
	passed  int          // keys before the first free task, at the last search from the start
	rivalry rivalry
	foreign *foreignKeys
	pauses  *pauseNotes
	quota   *quotaNotes

	background sync.WaitGroup         // see EndInBackground
	searched   bool                   // it has called search
	swept      bool                   // it has called sweepFailures
	sweepFrom  atomic.Pointer[string] // the ID at which prepareAside goes on
}

func newWorker(
	q Queue, s *concurrency.Session, foreign *foreignKeys, pauses *pauseNotes, quota *quotaNotes,
) *worker {
	return &worker{q: q, s: s, foreign: foreign, pauses: pauses, quota: quota,
		rivalry: rivalry{choices: 1, mostChoices: mostChoices}}
}

// work hands out tasks. It returns nil if the program has left its loop.
func (w *worker) work(ctx context.Context, yield func(*Task, error) bool) error {
	defer func() { _ = session.End(w.s) }() // this, or the expiry, gives back what is not done
	defer w.background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.s.Ctx(), cancel)()
	for {
		task, err := w.take(ctx)
		if w.quota.pauseAfter(ctx, err) || w.pauseAfter(ctx, err) {
			continue
		}
		if err != nil || !yield(task, nil) {
			return err
		}
	}
}

// pauseAfter waits and returns true if a call may succeed later with the same lease. A new lease
// would give back the tasks that the worker still has.
func (w *worker) pauseAfter(ctx context.Context, err error) bool {
	return session.Transient(w.q.Client, err) && !errors.Is(err, rpctypes.ErrLeaseNotFound) &&
		!errors.Is(err, concurrency.ErrSessionExpired) &&
		ctx.Err() == nil && clock.Sleep(ctx, session.RetryPause) == nil
}

// take claims the oldest task that nobody has. It waits if there is none.
func (w *worker) take(ctx context.Context) (*Task, error) {
	for woken := false; ; {
		began := time.Now()
		f, err := w.search(ctx)
		if err != nil {
			return nil, err
		}
		if err := w.declare(ctx, f); err != nil {
			return nil, err
		}
		w.pauses.note(f.paused)
		if f.paused {
			if err := w.q.awaitResume(ctx, f.rev+1); err != nil {
				return nil, err
			}
			woken = false
			continue
		}
		free := f.free
		if len(free) > 0 {
			if task, err := w.claimFirst(ctx, free); task != nil || err != nil {
				return task, err
			}
		}
		if len(free) > 0 || woken { // others were faster
			pause := w.rivalry.lost(len(free), time.Since(began))
			if err := clock.Sleep(ctx, pause); err != nil {
				return nil, err
			}
		}
		woken = len(free) == 0
		if woken {
			began = time.Now()
			if err := w.idle(ctx, f.rev); err != nil {
				return nil, err
			}
			w.rivalry.waited(time.Since(began))
		}
	}
}

// declare writes a missing mark at the start, and when there are tasks. So a worker that waits does
// not bring back a queue that somebody has removed.
func (w *worker) declare(ctx context.Context, f found) error {
	if f.unmarked && (!w.searched || len(f.free) > 0) {
		// Without room for the mark, the worker must still do the tasks that make room.
		if _, err := w.q.Client.Do(ctx, w.q.declaration()); err != nil &&
			!retry.IsQuotaExceeded(err) {
			return err
		}
	}
	w.searched = true
	return nil
}

// idle waits for a change after a revision at which no task was free.
func (w *worker) idle(ctx context.Context, rev int64) error {
	if !w.swept && w.claims == 0 {
		if err := w.q.sweepFailures(ctx); err != nil {
			return err
		}
		w.swept = true
	}
	return w.q.awaitChange(ctx, rev+1)
}

// awaitChange waits for a new task, or for one that somebody gives back.
func (q Queue) awaitChange(ctx context.Context, rev int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	added := q.Client.Watch(ctx, q.name()+"/", client.WithPrefix(), client.WithRev(rev),
		client.WithFilterDelete())
	back := q.Client.Watch(ctx, q.claimKey(""), client.WithPrefix(), client.WithRev(rev),
		client.WithFilterPut())
	return awaitEither(ctx, added, back)
}

// awaitEither waits for a response of a watch. The second one may be nil.
func awaitEither(ctx context.Context, first, second client.WatchChan) error {
	var resp client.WatchResponse
	select {
	case resp = <-first:
	case resp = <-second:
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := resp.Err(); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return err
	}
	return nil
}
