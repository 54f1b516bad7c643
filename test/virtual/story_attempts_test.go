//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/test/virtual"
)

// dieAtTask lets a new worker take a task and die.
func (s *story) dieAtTask() *queue.Task {
	q := s.mails()
	take, leave := s.queueWorker(q)
	defer leave()
	task := take()
	require.NoError(s.t, q.Client.Close())
	return task
}

func TestAttemptsCountTheWorkersThatDie(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("mails/"+taskID(1), "poison")
		for n := 1; n <= 3; n++ {
			task := s.dieAtTask()
			require.Equal(t, []int{n, 0}, []int{task.Attempts, task.Failures})
		}
		take, leave := s.queueWorker(s.mails())
		defer leave()
		require.NoError(t, take().Release(s.ctx))
		task := take()
		require.Equal(t, []int{5, 1}, []int{task.Attempts, task.Failures})
		require.NoError(t, task.Done(s.ctx, client.OpPut("failed/1", task.Value)))
		require.Zero(t, s.countBesideMark("mails"))

		s.put("mails/"+taskID(1), "poison")
		require.Equal(t, 1, take().Attempts, "a task that is put back begins again")
	})
}

func TestAttemptsEndWithTheirTask(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("mails/"+taskID(1), "old")
		s.dieAtTask()
		s.ok(s.k.Delete(s.ctx, "mails/"+taskID(1)))
		s.put("mails/"+taskID(1), "new")
		require.Equal(t, 1, s.dieAtTask().Attempts, "the ID is that of another task now")

		s.ok(s.k.Delete(s.ctx, "mails/"+taskID(1)))
		for i := range 30 { // more than a page
			s.put("mails/"+taskID(200+i), "")
		}
		s.put("mails.taken/attempts/"+taskID(229), "7")
		s.put("mails.taken/attempts/"+taskID(300), "7")
		take, leave := s.queueWorker(s.mails())
		defer leave()
		for range 29 {
			require.NoError(t, take().Done(s.ctx))
		}
		last := take()
		require.Equal(t, 8, last.Attempts, "the counter of a task on a later page stays")
		require.NoError(t, last.Done(s.ctx))
		require.Zero(t, s.count("mails.taken/attempts/"))
	})
}

// The counter takes none of the 128 operations of a transaction from the program.
func TestAttemptsLeaveRoomForAllResults(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		take, leave := s.queueWorker(s.mails("large", "small"))
		defer leave()
		var results []client.Op
		for i := range 126 {
			results = append(results, client.OpPut(fmt.Sprint("sent/", i), ""))
		}
		require.NoError(t, take().Done(s.ctx, results...))
		require.NoError(t, take().Done(s.ctx))
		require.Equal(t, 126, s.count("sent/"))
		require.Zero(t, s.countBesideMark("mails"))
	})
}

func TestAttemptsNeedNoFurtherPermission(t *testing.T) {
	tell(t, virtual.Features{Passwords: true, TLS: true}, func(t *testing.T, s *story) {
		s.ok(s.k.RoleAdd(s.ctx, "worker"))
		for _, prefix := range []string{"mails/", "mails.taken/"} {
			s.ok(s.k.RoleGrantPermission(s.ctx, "worker", prefix,
				clientv3.GetPrefixRangeEnd(prefix),
				clientv3.PermissionType(clientv3.PermReadWrite)))
		}
		s.ok(s.k.UserAdd(s.ctx, "ann", "secret"))
		s.ok(s.k.UserGrantRole(s.ctx, "ann", "worker"))
		q := s.mails("task")
		var err error
		q.Client, err = s.NewCairn(client.Config{Endpoints: []string{s.Leader().URL()},
			Username: "ann", Password: "secret"})
		require.NoError(t, err)
		take, leave := s.queueWorker(q)
		defer leave()
		require.NoError(t, take().Release(s.ctx))
		task := take()
		require.Equal(t, 2, task.Attempts)
		require.NoError(t, task.Done(s.ctx))
	})
}

// A busy worker spends a good part of its time in that request.
func TestAStopDuringAClaimUsesNoAttempt(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.mails("task")
		ctx, stop := context.WithCancel(s.ctx)
		defer stop()
		q := s.interceptedMails(func(req *pb.TxnRequest, _ *pb.TxnResponse) error {
			if len(req.Compare) > 0 {
				stop()
			}
			return nil
		})
		for _, err := range q.Tasks(ctx) {
			require.ErrorIs(t, err, context.Canceled)
		}
		require.Equal(t, 1, s.countBesideMark("mails"), "no claim and no attempt")
	})
}
