// Package queue hands out tasks to processes. A task stays in the queue until somebody has done it:
// if a process dies, another one gets its task. A process gives a failed task back with Release.
// Task.Attempts lets it set aside a task that fails each time, or that kills its workers. The
// commands of "cairn queue" share a queue with this package.
//
// A task is a key NAME/TIME without a lease, with the time in nanoseconds, as Add writes it.
// Workers leave all other keys alone: see WithForeignKeys. Add and Tasks declare the folder NAME/ a
// queue, so that the other commands of cairn do not take its tasks for settings.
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
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// ErrTaken is returned by Task.Done and Task.Release if this process no longer has the task.
// Another one may have it, or may have done it.
var ErrTaken = errors.New("another process has the task")

// Queue is a queue with a name. It holds nothing; only Client and Name are required.
type Queue struct {
	Client *client.Client
	Name   string // a slash at its end makes no difference
	// TTL is how long the task of a dead process is kept from others: whole seconds, 15 s if it is
	// 0.
	TTL time.Duration
}

// Task is a task that this process works on.
type Task struct {
	ID    string
	Value string
	// Attempts is how often workers have got this task, including this time. It also counts the
	// workers that have died, so look at it before the work.
	Attempts int
	// Failures is how often workers have called Release for this task. Any other write to its key
	// counts, too. The death of a worker does not.
	Failures int
	// Cause is for people: set it before Release or SetAside, and List shows its first 200 bytes.
	// Everybody who may read the queue can see it, so keep secrets out of it.
	Cause string

	w       *worker
	stored  *client.KeyValue // as it was taken
	key     string
	guard   client.Cmp // holds while the task is ours
	claim   string
	counter string     // the key that stores Attempts
	ended   *sync.Once // tells the worker
}

func (q Queue) name() string { return keylayout.QueueName(q.Name) }

func (q Queue) validate() error {
	if err := session.Validate(q.name(), q.TTL); err != nil {
		return fmt.Errorf("queue %q: %w", q.Name, err)
	}
	return nil
}

// Tasks hands out tasks in the order of the times at which they were added, and waits for new ones.
// A task that is not Done when the loop goes on is kept from others until the loop ends, unless
// you Release it. Use one loop for each worker. While the queue is paused, the loop waits.
//
// If the worker is paused or cut off for longer than the TTL, others can take its tasks, and the
// loop goes on with a new lease.
func (q Queue) Tasks(ctx context.Context) iter.Seq2[*Task, error] {
	return func(yield func(*Task, error) bool) {
		if err := q.validate(); err != nil {
			yield(nil, err)
			return
		}
		foreign, pauses, quota := q.newForeignKeys(ctx), q.newPauseNotes(ctx), q.newQuotaNotes(ctx)
		for started := false; ; {
			s, err := session.New(ctx, q.Client, q.TTL)
			if err == nil {
				started = true
				if err = newWorker(q, s, foreign, pauses, quota).work(ctx, yield); err == nil {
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

// Session returns the session of the worker. The task is the worker's while that lasts.
func (t *Task) Session() *concurrency.Session { return t.w.s }

// AwaitLoss returns when this process no longer has the task, or when ctx has ended.
func (t *Task) AwaitLoss(ctx context.Context) { session.AwaitLoss(ctx, t.w.s, t.guard) }

// Done removes the task and carries out ops, in one transaction. So there is one result, however
// many processes have worked on the task. If another one was faster, nothing happens and the error
// is ErrTaken.
func (t *Task) Done(ctx context.Context, ops ...client.Op) error {
	ops = append([]client.Op{client.OpDelete(t.key), client.OpDelete(t.claim)}, ops...)
	err := t.commit(ctx, append(ops, t.deleteRecords()...)...)
	if errors.Is(err, rpctypes.ErrTooManyOps) { // ops may fit without the records
		return t.commit(ctx, ops...) // the next search for a task deletes them
	}
	return err
}

// EndInBackground calls end in a new goroutine, so that the loop can go on with the next task. end
// must soon call Done, Release, GiveBack or SetAside. The loop keeps its lease for that: it does
// not return before end has.
func (t *Task) EndInBackground(end func()) {
	t.end()
	t.w.background.Go(end)
}

// commit carries out ops if this process still has the task.
func (t *Task) commit(ctx context.Context, ops ...client.Op) error {
	resp, err := t.w.q.Client.Txn(ctx).If(t.guard).Then(ops...).Commit()
	if err != nil {
		return err
	}
	t.end()
	if !resp.Succeeded {
		return ErrTaken
	}
	return nil
}

// end tells the worker that it no longer has the task.
func (t *Task) end() { t.ended.Do(func() { t.w.open.Add(-1) }) }
