//go:build long

package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
)

// Each task has one result, although workers give up some of them.
func TestEveryTaskIsDoneOnce(t *testing.T) {
	s := cairntest.New(t)
	q := queue.Queue{Client: s.Client(), Name: "mails"}
	const tasks = 40
	for i := range tasks {
		require.NoError(t, q.Add(soon(t), fmt.Sprint(i)))
	}
	ctx, finished := context.WithCancel(soon(t))
	defer finished()
	var mu sync.Mutex
	done := map[string]int{}
	var workers sync.WaitGroup
	for range 3 {
		mine := queue.Queue{Client: s.Client(), Name: "mails"}
		workers.Go(func() {
			for n := 0; ctx.Err() == nil; {
				for task, err := range mine.Tasks(ctx) {
					if err != nil {
						break
					}
					if n++; n%5 == 0 {
						break // another one gets the task
					}
					if err := task.Done(soon(t), client.OpPut("sent/"+task.Value, "")); err != nil {
						t.Error(err)
					}
					mu.Lock()
					if done[task.Value]++; len(done) == tasks {
						finished()
					}
					mu.Unlock()
				}
			}
		})
	}
	workers.Wait()
	require.Len(t, done, tasks)
	for value, times := range done {
		require.Equal(t, 1, times, value)
	}
	left, err := q.Client.Get(soon(t), "mails", client.WithPrefix())
	require.NoError(t, err)
	require.Len(t, left.Kvs, 1, "the mark")
	sent, err := q.Client.Get(soon(t), "sent/", client.WithPrefix(), client.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, tasks, sent.Count)
}

func TestATaskWithoutItsLease(t *testing.T) {
	s := cairntest.New(t)
	admin := s.Client()
	q := queue.Queue{Client: s.Client(), Name: "q"}
	require.NoError(t, q.Add(soon(t), "x"))
	for task, err := range q.Tasks(soon(t)) {
		require.NoError(t, err)
		leases, err := admin.Leases(soon(t))
		require.NoError(t, err)
		_, err = admin.Revoke(soon(t), leases.Leases[0].ID)
		require.NoError(t, err)
		for other, err := range (queue.Queue{Client: admin, Name: "q"}).Tasks(soon(t)) {
			require.NoError(t, err)
			require.Equal(t, task.ID, other.ID)
			require.NoError(t, other.Done(soon(t)))
			break
		}
		require.Equal(t, queue.ErrTaken, task.Done(soon(t)))
		break
	}
}

func TestAWorkerOutlivesItsSession(t *testing.T) {
	c := cairntest.New(t).Client()
	q := queue.Queue{Client: c, Name: "mails"}
	for range 25 {
		require.NoError(t, queue.Queue{Client: c, Name: "mails/0"}.Add(soon(t), "of another queue"))
	}
	require.NoError(t, q.Add(soon(t), "anna"))
	lost := false
	for task, err := range q.Tasks(soon(t)) {
		require.NoError(t, err)
		require.Equal(t, "anna", task.Value)
		if lost {
			require.NoError(t, task.Done(soon(t)))
			return
		}
		leases, err := c.Leases(soon(t))
		require.NoError(t, err)
		_, err = c.Revoke(soon(t), leases.Leases[0].ID)
		require.NoError(t, err)
		require.ErrorIs(t, task.Done(soon(t)), queue.ErrTaken)
		lost = true
	}
	t.Fatal("the loop has ended")
}

func TestAWorkerKeepsItsTasksAfterARefusal(t *testing.T) {
	c := cairntest.New(t).Client()
	q := queue.Queue{Client: c, Name: "mails"}
	want := []string{"a", "b", "c"}
	for _, value := range want {
		require.NoError(t, q.Add(soon(t), value))
	}
	require.NoError(t, c.LimitSet(soon(t), client.Limit{WritesPerSecond: 1, WriteBurst: 1,
		LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte("mails")}}))
	var got []string
	for task, err := range q.Tasks(soon(t)) {
		require.NoError(t, err)
		if got = append(got, task.Value); len(got) == len(want) {
			break
		}
	}
	require.Equal(t, want, got)
}
