// Package queue hands out tasks to processes. A task stays in the queue until somebody has done it:
// if a process dies, another one gets its task. A process gives a failed task back with Release.
// Task.Attempts lets it give up a task that fails each time, or that kills its workers.
//
// The items are those of recipe.Queue. But that one does not know who works on an item, so do not
// take items with both.
package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// ErrTaken is returned by Task.Done and Task.Release if this process no longer has the task.
// Another one may have it, or may have done it.
var ErrTaken = errors.New("another process has the task")

const firstTasks = 10 // read to find one that is free

// claims is the end of the prefix below which processes note the tasks that they work on.
const claims = ".taken/"

// Queue is a queue with a name. It holds nothing; only Client and Name are required.
type Queue struct {
	Client *client.Client
	Name   string
	// TTL is how long the task of a dead process is kept from others: whole seconds, 15 s if it is
	// 0.
	TTL time.Duration
}

// Task is a task that this process works on.
type Task struct {
	ID    string
	Value string
	// Attempts is how often workers have got this task, including this time. It also counts the
	// workers that have died, so look at it before the work. Workers of cairn 0.8.0 and earlier do
	// not count.
	Attempts int
	// Failures is how often workers have called Release for this task. Any other write to its key
	// counts, too. The death of a worker does not.
	Failures int

	q       Queue
	key     string
	guard   client.Cmp // holds while the task is ours
	claim   string
	counter string // the key that stores Attempts
}

// Add adds a task.
func (q Queue) Add(ctx context.Context, value string) error {
	for {
		key := fmt.Sprintf("%s/%d", q.Name, time.Now().UnixNano())
		resp, err := q.Client.Txn(ctx).If(client.Compare(client.Version(key), "=", 0)).
			Then(client.OpPut(key, value)).Commit()
		if err != nil || resp.Succeeded {
			return err
		}
	}
}

// Tasks hands out tasks in the order of the times at which they were added, and waits for new ones.
// A task that is not Done when the loop goes on is kept from others until the loop ends, unless
// you Release it. Use one loop for each worker.
//
// If the worker is paused or cut off for longer than the TTL, others can take its tasks, and the
// loop goes on with a new lease.
func (q Queue) Tasks(ctx context.Context) iter.Seq2[*Task, error] {
	return func(yield func(*Task, error) bool) {
		session.Warn(q.Client, "queue", q.Name, q.TTL)
		for started := false; ; {
			s, err := session.New(ctx, q.Client, q.TTL)
			if err == nil {
				started = true
				if err = q.work(ctx, s, yield); err == nil {
					return
				}
			}
			if !started || !session.Transient(q.Client, err) ||
				clock.Sleep(ctx, session.RetryPause) != nil {
				yield(nil, cmp.Or(context.Cause(ctx), err))
				return
			}
		}
	}
}

// work hands out tasks with one session. It returns nil if the worker has left its loop.
func (q Queue) work(
	ctx context.Context, s *concurrency.Session, yield func(*Task, error) bool,
) error {
	defer session.End(s) // gives back what is not done
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Ctx(), cancel)()
	for {
		task, err := q.take(ctx, s.Lease())
		if q.pauseAfter(ctx, err) {
			continue
		}
		if err != nil || !yield(task, nil) {
			return err
		}
	}
}

// pauseAfter waits and returns true if a call may succeed later with the same lease. A new lease
// would give back the tasks that the worker still has.
func (q Queue) pauseAfter(ctx context.Context, err error) bool {
	return session.Transient(q.Client, err) && !errors.Is(err, rpctypes.ErrLeaseNotFound) &&
		ctx.Err() == nil && clock.Sleep(ctx, session.RetryPause) == nil
}

// nestedTask matches the tasks and claims of the queue a/b among the keys of the queue a.
var nestedTask = regexp.MustCompile(`/\d{19}$`)

// take claims the oldest task that nobody has. It waits if there is none.
func (q Queue) take(ctx context.Context, lease client.LeaseID) (*Task, error) {
	for {
		task, rev, err := q.takeIfFree(ctx, lease)
		if task != nil || err != nil {
			return task, err
		}
		if err := q.awaitChange(ctx, rev+1); err != nil {
			return nil, err
		}
	}
}

// takeIfFree reads the queue page by page. Without a task, rev is the revision of the first page.
func (q Queue) takeIfFree(ctx context.Context, lease client.LeaseID) (_ *Task, rev int64, _ error) {
	prefix := q.Name + "/"
	toEnd := client.WithRange(client.GetPrefixRangeEnd(prefix))
	for from, limit := prefix, firstTasks; ; {
		resp, err := paging.Read(int64(limit), func(limit int64) (*client.TxnResponse, error) {
			return q.Client.Txn(ctx).Then(client.OpGet(from, toEnd, client.WithLimit(limit)),
				client.OpGet(q.Name+claims, client.WithPrefix())).Commit()
		})
		if err != nil {
			return nil, 0, err
		}
		taken, counters := q.splitClaims(resp.Responses[1].GetResponseRange().Kvs)
		rev, limit = cmp.Or(rev, resp.Header.Revision), len(taken)+firstTasks
		page := resp.Responses[0].GetResponseRange()
		if err := q.deleteCounters(ctx, orphans(counters, prefix, from, page)); err != nil {
			return nil, 0, err
		}
		for _, kv := range page.Kvs {
			id := strings.TrimPrefix(string(kv.Key), prefix)
			from = string(kv.Key) + "\x00"
			if nestedTask.MatchString(id) {
				from = prefix + nestedTask.ReplaceAllString(id, "/:") // after all digits
			} else if !taken[id] {
				t := &Task{ID: id, Value: string(kv.Value), q: q, key: string(kv.Key),
					Attempts: attempts(kv, counters[id]) + 1, Failures: int(kv.Version) - 1,
					claim: q.Name + claims + id, counter: q.counterKey(id)}
				t, err = t.tryClaim(ctx, lease, kv.ModRevision, counters[id].GetModRevision())
				if t != nil || err != nil {
					return t, 0, err
				}
			}
		}
		if !page.More {
			return nil, rev, nil
		}
	}
}

// tryClaim returns t, or nil if another worker was faster. The revisions are those of the task and
// its counter, as they were read. A request without a response may have made the claim, so the
// lease of the claim decides.
func (t *Task) tryClaim(
	ctx context.Context, lease client.LeaseID, taskRev, counterRev int64,
) (*Task, error) {
	for {
		resp, err := t.q.Client.Txn(ctx).
			If(client.Compare(client.ModRevision(t.key), "=", taskRev),
				client.Compare(client.ModRevision(t.counter), "=", counterRev),
				client.Compare(client.Version(t.claim), "=", 0)).
			Then(client.OpPut(t.claim, "", client.WithLease(lease)),
				client.OpPut(t.counter, strconv.Itoa(t.Attempts))).
			Else(client.OpGet(t.claim)).Commit()
		if t.q.pauseAfter(ctx, err) {
			continue
		} else if err != nil {
			return nil, err
		}
		rev := resp.Header.Revision
		if !resp.Succeeded {
			kvs := resp.Responses[0].GetResponseRange().GetKvs()
			if len(kvs) == 0 || kvs[0].Lease != int64(lease) {
				return nil, nil
			}
			rev = kvs[0].ModRevision
		}
		t.guard = client.Compare(client.ModRevision(t.claim), "=", rev)
		return t, nil
	}
}

// awaitChange waits for a new task, or for one that somebody gives back.
func (q Queue) awaitChange(ctx context.Context, rev int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	added := q.Client.Watch(ctx, q.Name+"/", client.WithPrefix(), client.WithRev(rev),
		client.WithFilterDelete())
	back := q.Client.Watch(ctx, q.Name+claims, client.WithPrefix(), client.WithRev(rev),
		client.WithFilterPut())
	var resp client.WatchResponse
	select {
	case resp = <-added:
	case resp = <-back:
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := resp.Err(); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return err
	}
	return nil
}

// Done removes the task and carries out ops, in one transaction. So there is one result, however
// many processes have worked on the task. If another one was faster, nothing happens and the error
// is ErrTaken.
func (t *Task) Done(ctx context.Context, ops ...client.Op) error {
	ops = append([]client.Op{client.OpDelete(t.key), client.OpDelete(t.claim)}, ops...)
	err := t.commit(ctx, append(ops, client.OpDelete(t.counter))...)
	if errors.Is(err, rpctypes.ErrTooManyOps) { // ops may fit without the counter
		return t.commit(ctx, ops...) // the next search for a task deletes the counter
	}
	return err
}

// commit carries out ops if this process still has the task.
func (t *Task) commit(ctx context.Context, ops ...client.Op) error {
	resp, err := t.q.Client.Txn(ctx).If(t.guard).Then(ops...).Commit()
	if err == nil && !resp.Succeeded {
		return ErrTaken
	}
	return err
}
