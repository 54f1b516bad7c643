//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/test/virtual"
)

// countingMails returns the queue with a client that counts the keys in its responses.
func (s *story) countingMails(keysRead *int) queue.Queue {
	return s.interceptedMails(func(_ *pb.TxnRequest, resp *pb.TxnResponse) error {
		for _, r := range resp.Responses {
			*keysRead += len(r.GetResponseRange().GetKvs())
		}
		return nil
	})
}

func (s *story) finishTasks(ctx context.Context, q queue.Queue) (finish func() string, _ func()) {
	next, leave := iter.Pull2(q.Tasks(ctx))
	return func() string {
		task, err, _ := next()
		require.NoError(s.t, err)
		require.NoError(s.t, task.Done(s.ctx))
		return task.Value
	}, leave
}

func TestAWorkerLeavesForeignKeysAloneAndNamesThemOnce(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		q := s.mails("first", "second")
		foreign := []string{"mails/", "mails/.hidden", "mails/17", "mails/db/password"}
		for _, key := range foreign {
			s.put(key, "a setting")
		}
		s.put("mails/urgent/"+taskID(1), "of another queue")
		held, err := lock.Lock{Client: q.Client, Name: "mails/deploy"}.Acquire(s.ctx)
		require.NoError(t, err)
		holder := s.get(s.k, "mails/deploy/", clientv3.WithPrefix()).Kvs[0]
		_, err = q.Client.Put(s.ctx, "mails/"+taskID(2), "a setting with a TTL",
			client.WithLease(client.LeaseID(holder.Lease)))
		require.NoError(t, err)
		foreign = append(foreign, string(holder.Key), "mails/"+taskID(2))

		var named []string
		ctx := queue.WithForeignKeys(s.ctx, func(key string, _ bool) { named = append(named, key) })
		finish, leave := s.finishTasks(ctx, q)
		defer leave()
		require.Equal(t, []string{"first", "second"}, []string{finish(), finish()})
		go func() {
			time.Sleep(time.Second)
			s.put("mails/order-17", "with an ID of its producer")
			time.Sleep(time.Second)
			s.put("mails/"+taskID(7), "third")
		}()
		require.Equal(t, "third", finish())
		require.ElementsMatch(t, append(foreign, "mails/order-17"), named)
		require.Equal(t, len(foreign)+2, s.countBesideMark("mails"))
		require.NoError(t, held.Release())
	})
}

func TestManySettingsDoNotSlowAWorkerDown(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		for i := range 100 {
			s.put(fmt.Sprint("mails/-setting", i), "")
		}
		s.addNumberedMails(11)
		var keysRead int
		var lasts []bool
		ctx := queue.WithForeignKeys(s.ctx,
			func(_ string, last bool) { lasts = append(lasts, last) })
		finish, leave := s.finishTasks(ctx, s.countingMails(&keysRead))
		defer leave()
		finish()
		require.Equal(t, append(make([]bool, 19), true), lasts)
		keysRead = 0
		for range 10 {
			finish()
		}
		require.Less(t, keysRead, 100)
	})
}

// After an outage, each task has been tried. The pauses of the newer ones have not ended yet.
func TestATaskCostsTheSameAfterAnOutage(t *testing.T) {
	const tasks, taken = 400, 50
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.addNumberedMails(tasks)
		for i := range tasks {
			s.put("mails.taken/attempts/"+taskID(i), "1")
			if i >= tasks/2 {
				s.put("mails.taken/"+taskID(i), "paused")
			}
		}
		var keysRead int
		take, leave := s.queueWorker(s.countingMails(&keysRead))
		defer leave()
		for i := range taken {
			task := take()
			require.Equal(t, []any{taskID(i), 2}, []any{task.ID, task.Attempts})
			require.NoError(t, task.Done(s.ctx))
		}
		require.Less(t, keysRead/taken, 20)
	})
}

// Claims and counters without a task fill the pages that a worker reads first.
func TestLeftoversHideNoClaimAndNoCounter(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.put("mails/"+taskID(30), "taken")
		s.put("mails/"+taskID(31), "free")
		for i := range 31 {
			s.put("mails.taken/"+taskID(i), "")
			s.put("mails.taken/attempts/"+taskID(i+1), "3")
		}
		take, leave := s.queueWorker(s.mails())
		defer leave()
		task := take()
		require.Equal(t, []any{"free", 4}, []any{task.Value, task.Attempts})
		require.Equal(t, 2, s.count("mails.taken/attempts/"))
	})
}

func TestSetAsideOverwritesNothing(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		q := s.mails()
		take, leave := s.queueWorker(q)
		defer leave()
		var want, listed []queue.Entry
		for _, value := range []string{"first", "second"} {
			s.put("mails/"+taskID(1), value)
			task := take()
			require.NoError(t, task.SetAside(s.ctx))
			require.ErrorIs(t, task.SetAside(s.ctx), queue.ErrTaken)
			want = append(want, queue.Entry{ID: task.ID, Value: value, State: queue.Aside})
		}
		for e, err := range q.List(s.ctx) {
			require.NoError(t, err)
			listed = append(listed, queue.Entry{ID: e.ID, Value: e.Value, State: e.State})
		}
		require.Equal(t, want, listed)
	})
}

func TestRetryGivesATaskAnIDThatWorkersTake(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.put("mails.failed/order-17", "set aside by 0.10.0")
		q := s.mails()
		require.NoError(t, q.Retry(s.ctx, "order-17"))
		finish, leave := s.finishTasks(s.ctx, q)
		defer leave()
		require.Equal(t, "set aside by 0.10.0", finish())
		require.Zero(t, s.countBesideMark("mails"))
	})
}
