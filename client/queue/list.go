package queue

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
)

// State says what a task waits for.
type State string

// The states of a task.
const (
	Waiting State = "waiting" // for a worker
	Taken   State = "taken"   // by a worker, which may have died within the last TTL
	Paused  State = "paused"  // after Release
	Aside   State = "failed"  // after SetAside, until Retry
)

// Entry is a task as List shows it.
type Entry struct {
	ID    string
	Value string
	State State
	// Attempts is how often workers have got the task. It is 0 for one that is set aside.
	Attempts int
	// Added is the time of the producer's clock. It is zero if the ID is no time.
	Added time.Time
	// Worker is the host name of the worker that has the task, and Since is when it has taken it.
	Worker      string
	Since       time.Time
	LastFailure Failure
}

// List iterates over the tasks that are not done, as they were at one revision: first those of the
// queue in their order, and then those that are set aside. After an error it ends.
func (q Queue) List(ctx context.Context) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		resp, err := q.Client.Get(ctx, q.taskKey(""), client.WithCountOnly())
		if err != nil {
			yield(Entry{}, err)
			return
		}
		l := &listing{q: q, atRevision: client.WithRev(resp.Header.Revision),
			foreign: q.newForeignKeys(ctx)}
		defer l.close()
		for _, part := range []iter.Seq[Entry]{l.inQueue(ctx), l.aside(ctx)} {
			for e := range part {
				if l.err != nil {
					break
				}
				if !yield(e, nil) {
					return
				}
			}
			if l.err != nil {
				yield(Entry{}, l.err)
				return
			}
		}
	}
}

// listing joins the tasks with their records. It reads all of them page by page, in the order of
// their IDs, so a long queue needs no more memory than a short one.
type listing struct {
	q          Queue
	atRevision client.OpOption
	foreign    *foreignKeys
	stops      []func()
	err        error // the first one. An entry that was made after it is incomplete
}

func (l *listing) inQueue(ctx context.Context) iter.Seq[Entry] {
	claim, counter := l.follow(ctx, l.q.claimKey("")), l.follow(ctx, l.q.counterKey(""))
	failure := l.follow(ctx, l.q.failureKey(""))
	return l.entries(ctx, l.q.taskKey(""), isTask,
		func(id string, kv *client.KeyValue) taskstate.Task {
			return taskstate.Of(taskstate.Keys{Task: kv, Claim: claim(id), Counter: counter(id),
				Failure: failure(id)})
		})
}

func (l *listing) aside(ctx context.Context) iter.Seq[Entry] {
	failure := l.follow(ctx, l.q.asideFailureKey(""))
	return l.entries(ctx, l.q.AsidePrefix(), isAside,
		func(id string, kv *client.KeyValue) taskstate.Task {
			return taskstate.OfAside(kv, failure(id))
		})
}

func (l *listing) entries(
	ctx context.Context, prefix string, listed func(string, *client.KeyValue) bool,
	judge func(string, *client.KeyValue) taskstate.Task,
) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for kv, err := range l.q.Client.Prefix(ctx, prefix, l.atRevision) {
			if err != nil {
				l.err = err
				return
			}
			id := strings.TrimPrefix(string(kv.Key), prefix)
			if !listed(id, kv) {
				l.foreign.note(kv)
			} else if !yield(entryOf(id, kv, judge(id, kv))) {
				return
			}
		}
	}
}

// follow returns a function that finds the key PREFIX+ID, or nil. Call it with rising IDs.
func (l *listing) follow(ctx context.Context, prefix string) func(id string) *client.KeyValue {
	next, stop := iter.Pull2(
		l.q.Client.Range(ctx, prefix+taskIDs.from, prefix+taskIDs.to, l.atRevision))
	l.stops = append(l.stops, stop)
	var kv *client.KeyValue
	return func(id string) *client.KeyValue {
		for kv == nil || string(kv.Key[len(prefix):]) < id {
			var err error
			kv, err, _ = next()
			if kv == nil {
				l.err = cmp.Or(l.err, err)
				return nil
			}
		}
		if string(kv.Key[len(prefix):]) != id {
			return nil
		}
		return kv
	}
}

func (l *listing) close() {
	for _, stop := range l.stops {
		stop()
	}
}

func entryOf(id string, kv *client.KeyValue, t taskstate.Task) Entry {
	return Entry{ID: id, Value: string(kv.Value), State: State(t.State), Attempts: t.Attempts,
		Added: keylayout.TaskTime(id), Worker: t.Claim.Worker, Since: t.Claim.Time,
		LastFailure: Failure{t.LastFailure.Cause, t.LastFailure.Worker, t.LastFailure.Time}}
}
