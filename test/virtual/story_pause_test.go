//go:build long

package virtual_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/test/virtual"
)

func (s *story) listTasks(q queue.Queue) (entries []queue.Entry) {
	for e, err := range q.List(s.ctx) {
		require.NoError(s.t, err)
		entries = append(entries, e)
	}
	return entries
}

// changes calls Pause or Resume.
func (s *story) changes(call func(context.Context) (bool, error)) bool {
	changed, err := call(s.ctx)
	require.NoError(s.t, err)
	return changed
}

func TestAWorkerWaitsWhileItsQueueIsPaused(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		operator := s.mails("first")
		require.False(t, s.changes(operator.Resume))
		require.True(t, s.changes(operator.Pause))
		require.False(t, s.changes(operator.Pause))
		require.Equal(t, 2, s.countBesideMark("mails"), "the pause is one key")

		var txns atomic.Int64
		q := s.interceptedMails(func(*pb.TxnRequest, *pb.TxnResponse) error {
			txns.Add(1)
			return nil
		})
		var reports []bool
		finish, leave := s.finishTasks(queue.WithPauseReport(s.ctx,
			func(paused bool) { reports = append(reports, paused) }), q)
		defer leave()
		done := make(chan string, 1)
		go func() { done <- finish() }()
		for range 10 {
			time.Sleep(10 * time.Second)
			require.NoError(t, operator.Add(s.ctx, "later"))
		}
		require.EqualValues(t, 1, txns.Load(), "the worker neither polls, nor wakes for a task")
		s.Leader().Crash()
		time.Sleep(time.Minute)
		require.Empty(t, done)
		for _, e := range s.listTasks(operator) {
			require.Equal(t, []any{queue.Waiting, 0}, []any{e.State, e.Attempts})
		}

		resumed := time.Now()
		require.True(t, s.changes(operator.Resume))
		require.Equal(t, "first", <-done)
		require.Less(t, time.Since(resumed), time.Second)
		require.Equal(t, []bool{true, false}, reports)
	})
}

// After a lost race, the worker names several tasks in its claim.
func TestAPauseAfterTheSearchStopsTheClaim(t *testing.T) {
	for _, overtaken := range []bool{false, true} {
		tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
			operator := s.mails("a", "b", "c", "d")
			rival, leaveRival := s.finishTasks(s.ctx, operator)
			defer leaveRival()
			overtake := sync.OnceFunc(func() { rival() })
			pause := sync.OnceFunc(func() { s.changes(operator.Pause) })
			searches := 0
			q := s.interceptedMails(func(req *pb.TxnRequest, _ *pb.TxnResponse) error {
				if len(req.Compare) > 0 {
					return nil
				}
				searches++
				if overtaken && searches == 1 {
					overtake()
				} else {
					pause()
				}
				return nil
			})
			ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
			defer cancel()
			for _, err := range q.Tasks(ctx) {
				require.ErrorIs(t, err, context.DeadlineExceeded)
			}
			require.Equal(t, 1, s.countBesideMark("mails.taken/"), "no claim and no attempt")
		})
	}
}

func TestATaskThatIsTakenEndsDuringAPause(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		q := s.mails("task")
		take, leave := s.queueWorker(q)
		defer leave()
		task := take()
		s.changes(q.Pause)
		require.NoError(t, task.Done(s.ctx))
		require.True(t, s.changes(q.IsPaused))
		s.changes(q.Resume)
		require.Zero(t, s.countBesideMark("mails"))
	})
}
