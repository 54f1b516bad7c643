//go:build long

package virtual_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/virtual"
)

func TestAListShowsTheWorkerAndTheLastFailure(t *testing.T) {
	machine, err := os.Hostname()
	require.NoError(t, err)
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		q := s.mails("task")
		shows := func(state queue.State, worker, cause, failedOn string) {
			t.Helper()
			e := s.listTasks(q)[0]
			require.Equal(t, []any{state, worker, cause, failedOn},
				[]any{e.State, e.Worker, e.LastFailure.Cause, e.LastFailure.Worker})
		}
		require.WithinDuration(t, time.Now(), s.listTasks(q)[0].Added, time.Second)
		shows(queue.Waiting, "", "", "")
		s.dieAtTask()
		shows(queue.Taken, machine, "", "")
		time.Sleep(time.Minute)
		shows(queue.Waiting, "", "worker lost", "")

		take, leave := s.queueWorker(q)
		defer leave()
		task := take()
		task.Cause = "no such mailbox"
		require.NoError(t, task.Release(s.ctx))
		shows(queue.Paused, "", "no such mailbox", machine)
		require.NoError(t, take().GiveBack(s.ctx))
		task = take()
		shows(queue.Taken, machine, "no such mailbox", machine)
		require.NoError(t, task.SetAside(s.ctx))
		shows(queue.Aside, "", "no such mailbox", machine)

		require.NoError(t, q.Retry(s.ctx, task.ID))
		shows(queue.Waiting, "", "", "")
		require.NoError(t, take().Release(s.ctx))
		shows(queue.Paused, "", "unknown", machine)
		require.NoError(t, take().Done(s.ctx))
		require.Zero(t, s.countBesideMark("mails"))
	})
}

func TestTheRecordsOfDroppedTasksGoAway(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		q := s.mails()
		take, leave := s.queueWorker(q)
		defer leave()
		for i := range 40 { // an operator keeps the first ten
			require.NoError(t, q.Add(s.ctx, "task"))
			task := take()
			require.NoError(t, task.SetAside(s.ctx))
			if i >= 10 {
				s.ok(s.k.Delete(s.ctx, q.AsidePrefix()+task.ID))
			}
			require.LessOrEqual(t, s.count("mails.taken/set-aside/"), 15)
		}
		for _, e := range s.listTasks(q) {
			require.NotEmpty(t, e.LastFailure.Worker)
		}

		require.NoError(t, q.Add(s.ctx, "dropped"))
		task := take()
		require.NoError(t, task.Release(s.ctx))
		s.ok(s.k.Delete(s.ctx, "mails/"+task.ID))
		s.put("mails.taken/failures/"+taskID(1), "of a task that 0.10.0 has ended")
		s.ok(s.k.Delete(s.ctx, q.AsidePrefix(), clientv3.WithPrefix()))
		ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
		defer cancel()
		for _, err := range q.Tasks(ctx) {
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
		require.Zero(t, s.countBesideMark("mails.taken/"))
	})
}

// The failures are real ones here, so this also covers each key that a worker adds in the future.
func TestATaskCostsTheSameAfterManyFailures(t *testing.T) {
	const measured = 30
	cost := func(tasks int, failed bool) (txns, bytes int) {
		tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
			s.addNumberedMails(tasks)
			s.put(keylayout.MarkKey("mails"), keylayout.MarkValue)
			if failed {
				take, leave := s.queueWorker(s.mails())
				var all []*queue.Task
				for range tasks {
					all = append(all, take())
				}
				for _, task := range all {
					require.NoError(t, task.Release(s.ctx))
				}
				leave()
				time.Sleep(time.Minute)
			}
			finish, leave := s.finishTasks(s.ctx, s.interceptedMails(
				func(_ *pb.TxnRequest, resp *pb.TxnResponse) error {
					txns, bytes = txns+1, bytes+proto.Size(resp)
					return nil
				}))
			defer leave()
			for range measured {
				finish()
			}
		})
		return txns, bytes
	}
	freshTxns, fresh := cost(60, false)
	_, afterFew := cost(60, true)
	txns, afterMany := cost(600, true)
	t.Logf("bytes for each task: %d fresh, %d after 60 failures, %d after 600",
		fresh/measured, afterFew/measured, afterMany/measured)
	require.Equal(t, freshTxns, txns)
	require.Less(t, afterMany, afterFew*11/10)
	require.Less(t, afterMany, 2*fresh, "it also reads the counters")
}

func TestAWorkerKeepsItsLeaseForATaskThatEndsInTheBackground(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		take, leave := s.queueWorker(s.mails("first", "second"))
		first, result := take(), make(chan error, 1)
		first.EndInBackground(func() {
			time.Sleep(time.Minute)
			result <- first.Done(s.ctx)
		})
		require.NoError(t, take().Done(s.ctx))
		require.Empty(t, result)
		leave()
		require.NoError(t, <-result)
		require.Zero(t, s.countBesideMark("mails"))
	})
}
