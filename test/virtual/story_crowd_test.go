//go:build long

package virtual_test

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/test/virtual"
)

func (s *story) addNumberedMails(n int) {
	for i := range n {
		s.put("mails/"+taskID(i), "")
	}
}

// interceptedMails returns the queue with a client that calls after for each transaction.
func (s *story) interceptedMails(after func(*pb.TxnRequest, *pb.TxnResponse) error) queue.Queue {
	dialer, _ := s.DialerWithCut()
	c, err := client.New(client.Config{Endpoints: s.URLs(), Log: discardedLog,
		DialOptions: []grpc.DialOption{dialer, grpc.WithChainUnaryInterceptor(func(
			ctx context.Context, method string, req, reply any, cc *grpc.ClientConn,
			invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
		) error {
			err := invoke(ctx, method, req, reply, cc, opts...)
			if txn, ok := req.(*pb.TxnRequest); ok && err == nil {
				// The response comes after that, so the caller may no longer wait for it.
				return cmp.Or(after(txn, reply.(*pb.TxnResponse)), ctx.Err())
			}
			return err
		})}})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	return queue.Queue{Client: c, Name: "mails"}
}

// A task needs a search, a claim and its end. Each worker keeps its task for a while, so most of
// the time nearly all of them have a claim.
func TestACrowdOfWorkersNeedsFewRequestsForATask(t *testing.T) {
	const workers, tasks = 100, 600
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.addNumberedMails(tasks)
		var txns, keysRead, done atomic.Int64
		q := s.interceptedMails(func(_ *pb.TxnRequest, resp *pb.TxnResponse) error {
			txns.Add(1)
			for _, r := range resp.Responses {
				keysRead.Add(int64(len(r.GetResponseRange().GetKvs())))
			}
			return nil
		})
		ctx, finish := context.WithCancel(s.ctx)
		defer finish()
		var crowd sync.WaitGroup
		for n := range workers {
			crowd.Go(func() {
				for task, err := range q.Tasks(ctx) {
					time.Sleep(time.Second + time.Duration(n)*time.Millisecond)
					if err != nil || task.Done(s.ctx) != nil {
						return
					}
					switch done.Add(1) {
					case 2 * workers: // each worker has read all claims, and knows of the crowd
						keysRead.Store(0)
					case tasks - workers: // before the workers become idle
						finish()
					}
				}
			})
		}
		crowd.Wait()
		t.Logf("%d tasks, %d transactions, %d keys read", done.Load(), txns.Load(), keysRead.Load())
		require.Less(t, txns.Load()/done.Load(), int64(6))
		require.Less(t, keysRead.Load()/(done.Load()-2*workers), int64(workers/2))
	})
}

func TestAWorkerFindsTheOldestTaskAmongManyClaims(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.addNumberedMails(90)
		s.put("mails.taken/attempts/"+taskID(70), "7")
		take, leave := s.queueWorker(s.mails())
		defer leave()
		for i := range 70 {
			require.Equal(t, taskID(i), take().ID)
		}
		require.Equal(t, 8, take().Attempts)
		s.ok(s.k.Delete(s.ctx, "mails.taken/"+taskID(33)))
		require.Equal(t, taskID(33), take().ID)
		require.Equal(t, taskID(71), take().ID)
	})
}

// A rival overtakes the worker once, so its next claim names several tasks.
func TestALostResponseToAClaimOfSeveralTasksKeepsNone(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.addNumberedMails(4)
		takeFirst, leaveFirst := s.queueWorker(s.mails())
		defer leaveFirst()
		overtake, lost := sync.OnceFunc(func() { _ = takeFirst().Done(s.ctx) }), false
		take, leave := s.queueWorker(s.interceptedMails(
			func(req *pb.TxnRequest, _ *pb.TxnResponse) error {
				overtake()
				if !lost && len(req.Failure) == 1 && req.Failure[0].GetRequestTxn() != nil {
					lost = true
					return status.Error(codes.DeadlineExceeded, "the response is late")
				}
				return nil
			}))
		defer leave()
		for _, id := range []string{taskID(1), taskID(2), taskID(3)} {
			task := take()
			require.Equal(t, id, task.ID)
			require.NoError(t, task.Done(s.ctx))
		}
		require.True(t, lost)
		require.Zero(t, s.countBesideMark("mails"))
	})
}

func TestATaskIsSetAsideAndPutBack(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.addNumberedMails(4)
		s.put("mails/"+taskID(0), "\xff")
		q := s.mails()
		s.put("mails/urgent/1800000000000000000", "of another queue")
		take, leave := s.queueWorker(q)
		defer leave()
		require.NoError(t, take().SetAside(s.ctx))
		require.NoError(t, take().Release(s.ctx))
		take()
		var listed []queue.Entry
		for e, err := range q.List(s.ctx) {
			require.NoError(t, err)
			listed = append(listed,
				queue.Entry{ID: e.ID, Value: e.Value, State: e.State, Attempts: e.Attempts})
		}
		require.Equal(t, []queue.Entry{{ID: taskID(1), State: queue.Paused, Attempts: 1},
			{ID: taskID(2), State: queue.Taken, Attempts: 1},
			{ID: taskID(3), State: queue.Waiting},
			{ID: taskID(0), State: queue.Aside, Value: "\xff"}}, listed)

		s.put("mails/"+taskID(0), "another task")
		require.ErrorContains(t, q.Retry(s.ctx, taskID(0)), "another task")
		s.ok(s.k.Delete(s.ctx, "mails/"+taskID(0)))
		require.NoError(t, q.Retry(s.ctx, taskID(0)))
		require.ErrorIs(t, q.Retry(s.ctx, taskID(0)), queue.ErrNotAside)
		task := take()
		require.Equal(t, []any{taskID(0), "\xff", 1}, []any{task.ID, task.Value, task.Attempts})
	})
}

func TestTasksArePutBackTogetherOrNotAtAll(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		ids := []string{taskID(0), taskID(1), "order-17", "order-18"}
		for _, id := range ids {
			s.put("mails.failed/"+id, "old")
		}
		s.put("mails.taken/set-aside/"+ids[1], "{}")
		for _, last := range []string{taskID(3), ids[0], ids[2]} {
			require.ErrorIs(t, s.mails().RetryTogether(s.ctx, append(ids[:3:3], last)),
				queue.ErrNotAside)
		}
		retryBeside := func(key, value string) error {
			change := sync.OnceFunc(func() { s.put(key, value) })
			return s.interceptedMails(func(*pb.TxnRequest, *pb.TxnResponse) error {
				change() // between the read and the move
				return nil
			}).RetryTogether(s.ctx, ids)
		}
		require.ErrorIs(t, retryBeside("mails/"+ids[1], "another task"), queue.ErrIDInUse)
		s.ok(s.k.Delete(s.ctx, "mails/"+ids[1]))
		require.Zero(t, s.count("mails/"))

		require.NoError(t, retryBeside("mails.failed/"+ids[1], "corrected"))
		var values []string
		for e, err := range s.mails().List(s.ctx) {
			require.NoError(t, err)
			values = append(values, e.Value)
		}
		require.ElementsMatch(t, []string{"old", "corrected", "old", "old"}, values)
		require.Zero(t, s.countBesideMark("mails."))
	})
}
