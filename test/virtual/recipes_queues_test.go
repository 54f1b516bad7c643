//go:build long

package virtual_test

import (
	"context"
	"errors"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

type dequeueFunc = func(context.Context) (string, error)

func checkDequeue(s *story, victim *actor) {
	other := recipe.NewQueue(s.bystander().Client, "items")
	checkItems(s, victim, recipe.NewQueue(victim.Client, "items").DequeueContext,
		other.DequeueContext, other.Enqueue)
}

func checkPriorityDequeue(s *story, victim *actor) {
	other := recipe.NewPriorityQueue(s.bystander().Client, "items")
	checkItems(s, victim, recipe.NewPriorityQueue(victim.Client, "items").DequeueContext,
		other.DequeueContext, func(item string) error { return other.Enqueue(item, 1) })
}

// checkItems: each item reaches one process, in order. A call that fails takes no item.
func checkItems(s *story, victim *actor, victims, others dequeueFunc, add func(string) error) {
	var got []string
	waiter := s.begin(func() error {
		return victim.call(func(ctx context.Context) error {
			item, err := victims(ctx)
			if err == nil {
				got = append(got, item)
			}
			return err
		})
	})
	victim.strike()
	require.NoError(s.t, errors.Join(add("first"), add("second")))
	if err := waiter.result("the call ends"); !victim.mishap.is(contextEnds, processDies) {
		require.NoError(s.t, err)
	}
	for s.count("items/") > 0 {
		item, err := others(s.ctx)
		require.NoError(s.t, err)
		got = append(got, item)
	}
	require.Equal(s.t, []string{"first", "second"}, got)
}

func (a *actor) tasks() queue.Queue {
	return queue.Queue{Client: a.Client, Name: "tasks", TTL: a.ttl}
}

// finishTask adds a result for each worker, so that a second result would show.
func finishTask(ctx context.Context, task *queue.Task, worker string) error {
	return task.Done(ctx, client.OpPut("results/"+worker, task.Value))
}

// checkOneResult lets another worker run. In the end the task has one result, and only the mark of
// the queue is left.
func checkOneResult(s *story, meanwhile func()) {
	rival := s.bystander().tasks()
	stop := s.meanwhile(func(ctx context.Context) {
		for task, err := range rival.Tasks(ctx) {
			if err == nil {
				_ = finishTask(ctx, task, "rival") // the results show a failure
			}
		}
	})
	defer stop()
	time.Sleep(time.Second)
	meanwhile()
	s.await("the queue has no keys", func() bool {
		return s.count("tasks") == s.count(keylayout.MarkKey("tasks"))
	})
	require.Equal(s.t, 1, s.count("results/"))
}

// checkTasks lets the mishap happen while the victim takes a task and works on it.
func checkTasks(s *story, victim *actor) {
	require.NoError(s.t, s.bystander().tasks().Add(s.ctx, "task"))
	worker := s.begin(func() error {
		return victim.call(func(ctx context.Context) error {
			for task, err := range victim.tasks().Tasks(ctx) {
				if err != nil {
					return err
				}
				time.Sleep(time.Minute)
				return finishTask(ctx, task, "victim")
			}
			return errors.New("the loop has ended without an error")
		})
	})
	checkOneResult(s, func() {
		victim.strike()
		err := worker.result("the victim has worked")
		require.Equal(s.t, victim.mishap.harmless(), err == nil, "%v", err)
		require.Equal(s.t, err == nil, s.count("results/victim") == 1)
	})
}

// checkTaskEnd lets the mishap happen before and while the victim ends its work on a task.
func checkTaskEnd(s *story, victim *actor, end func(context.Context, *queue.Task) error) {
	require.NoError(s.t, victim.tasks().Add(s.ctx, "task"))
	take, leave := s.queueWorker(victim.tasks())
	defer leave()
	task := take()
	checkOneResult(s, func() {
		victim.strike()
		s.settle()
		err := victim.insist(func(ctx context.Context) error { return end(ctx, task) })
		switch {
		case victim.mishap == processDies:
			require.Error(s.t, err)
		case victim.mishap.takesKey(), victim.mishap == outcomeUnknown:
			require.ErrorIs(s.t, err, queue.ErrTaken)
		default:
			require.NoError(s.t, err)
		}
	})
}

func checkTaskDone(s *story, victim *actor) {
	checkTaskEnd(s, victim, func(ctx context.Context, task *queue.Task) error {
		return finishTask(ctx, task, "victim")
	})
	require.Equal(s.t, victim.mishap.takesKey(), s.count("results/rival") == 1)
}

func checkTaskRelease(s *story, victim *actor) {
	checkTaskEnd(s, victim, func(ctx context.Context, task *queue.Task) error {
		return task.Release(ctx)
	})
	require.Equal(s.t, 1, s.count("results/rival"))
}
