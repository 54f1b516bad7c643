//go:build long

package virtual_test

import (
	"context"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/virtual"
)

// taskID returns the ID of a task with a number.
func taskID(n int) string { return keylayout.TaskID(time.Unix(0, int64(n))) }

func (s *story) mails(tasks ...string) queue.Queue {
	q := queue.Queue{Client: s.Cairn(s.URLs()...), Name: "mails"}
	for _, task := range tasks {
		require.NoError(s.t, q.Add(s.ctx, task))
	}
	return q
}

// countBesideMark counts the keys with a prefix that covers the mark of the queue, without that.
func (s *story) countBesideMark(prefix string) int {
	return s.count(prefix) - s.count(keylayout.MarkKey("mails"))
}

// queueWorker returns the steps of one loop over the tasks.
func (s *story) queueWorker(q queue.Queue) (take func() *queue.Task, leave func()) {
	next, leave := iter.Pull2(q.Tasks(s.ctx))
	return func() *queue.Task {
		task, err, _ := next()
		require.NoError(s.t, err)
		return task
	}, leave
}

func TestAFailedTaskGoesToAnotherWorker(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		takeA, leaveA := s.queueWorker(s.mails("bad", "good"))
		defer leaveA()
		takeB, leaveB := s.queueWorker(s.mails())
		defer leaveB()

		bad := takeA()
		require.NoError(t, bad.Release(s.ctx))
		require.ErrorIs(t, bad.Release(s.ctx), queue.ErrTaken)
		require.ErrorIs(t, bad.Done(s.ctx), queue.ErrTaken)
		good := takeA()
		require.Equal(t, "good", good.Value)

		s.Leader().Crash()
		again := takeB()
		require.Equal(t, []any{bad.ID, "bad", 1}, []any{again.ID, again.Value, again.Failures})
		require.ErrorIs(t, bad.Release(s.ctx), queue.ErrTaken)
		require.NoError(t, again.Done(s.ctx))
		require.NoError(t, good.Done(s.ctx), "the first worker keeps its other task")
		require.Zero(t, s.countBesideMark("mails"))
	})
}

// The pause also outlasts the worker that has released the task.
func TestAFailedTaskWaitsLongerEachTime(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		q := s.mails("bad")
		released := time.Now()
		for failures, seconds := range []int{0, 2, 4, 8} {
			take, leave := s.queueWorker(q)
			task := take()
			require.Equal(t, failures, task.Failures)
			require.InDelta(t, seconds, time.Since(released).Seconds(), 1)
			require.NoError(t, task.Release(s.ctx))
			released = time.Now()
			leave()
		}
	})
}

func TestAFailedTaskWaitsFiveMinutesAtMost(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		for range 70 { // more doublings than a duration has bits
			s.put("mails/"+taskID(1), "bad")
		}
		q := s.mails()
		take, leave := s.queueWorker(q)
		defer leave()
		require.NoError(t, take().Release(s.ctx))

		claim := s.get(s.k, "mails.taken/"+taskID(1)).Kvs[0]
		pause, err := q.Client.TimeToLive(s.ctx, client.LeaseID(claim.Lease))
		require.NoError(t, err)
		require.EqualValues(t, 300, pause.GrantedTTL)
	})
}

// lateGrants delays each response for longer than the first pause of a task.
type lateGrants struct{ client.Lease }

func (l lateGrants) Grant(ctx context.Context, ttl int64) (*client.LeaseGrantResponse, error) {
	defer time.Sleep(5 * time.Second)
	return l.Lease.Grant(ctx, ttl)
}

func TestAFailedTaskGoesBackOverASlowLink(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		q := s.mails("bad")
		q.Client.Lease = lateGrants{q.Client.Lease}
		take, leave := s.queueWorker(q)
		defer leave()
		require.NoError(t, take().Release(s.ctx))
		require.Equal(t, 1, take().Failures)
	})
}

func TestAFailedTaskStaysDeleted(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		take, leave := s.queueWorker(s.mails("bad"))
		defer leave()
		task := take()
		s.ok(s.k.Delete(s.ctx, "mails/"+task.ID))
		require.NoError(t, task.Release(s.ctx))
		s.await("the queue has no keys", func() bool { return s.countBesideMark("mails") == 0 })
	})
}
