package concurrency_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/testtime"
)

func setup(t *testing.T) (*fakekv.Server, *client.Client) {
	t.Helper()
	s := fakekv.Start(t)
	c, err := client.NewFromURL(s.Addr)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return s, c
}

func session(t *testing.T, c *client.Client) *concurrency.Session {
	t.Helper()
	s, err := concurrency.NewSession(c, concurrency.WithTTL(600))
	require.NoError(t, err)
	return s
}

var timeout = testtime.Context

// watching waits until n watches have been created on the server.
func watching(t *testing.T, s *fakekv.Server) (wait func(n int)) {
	created := make(chan struct{}, 100)
	s.OnWatch = func(r *pb.WatchRequest) (*pb.WatchResponse, error) {
		if r.GetCreateRequest() != nil {
			created <- struct{}{}
		}
		return nil, nil
	}
	return func(n int) {
		t.Helper()
		for range n {
			select {
			case <-created:
			case <-time.After(testtime.Limit()):
				t.Fatal("expected a watch")
			}
		}
	}
}

func TestLockIsHandedOnInOrder(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	a := session(t, c)
	b := session(t, c)
	d := session(t, c)
	ma := concurrency.NewMutex(a, "/l")
	mb := concurrency.NewMutex(b, "/l")
	md := concurrency.NewMutex(d, "/l")
	require.NoError(t, ma.Lock(timeout(t)))
	require.Equal(t, fmt.Sprintf("/l/%x", int64(a.Lease())), ma.Key())
	require.Equal(t, concurrency.ErrLocked, mb.TryLock(timeout(t)))

	order := make(chan string, 2)
	lock := func(name string, m *concurrency.Mutex) {
		if m.Lock(timeout(t)) == nil {
			order <- name
		}
	}
	go lock("b", mb)
	wait(1)
	go lock("d", md)
	wait(1)
	require.Empty(t, order)
	require.NoError(t, ma.Unlock(timeout(t)))
	require.Equal(t, "b", <-order)
	require.Greater(t, mb.Rev(), ma.Rev())
	resp, err := c.Txn(timeout(t)).If(mb.IsOwner()).Commit()
	require.NoError(t, err)
	require.True(t, resp.Succeeded)
	require.Empty(t, order)
	require.NoError(t, b.Close(), "revoking the lease gives the lock up")
	require.Equal(t, "d", <-order)
	require.Equal(t, concurrency.ErrLockReleased, ma.Unlock(timeout(t)))
}

func TestANestedNameIsAnotherLock(t *testing.T) {
	_, c := setup(t)
	deep, flat := concurrency.NewMutex(session(t, c), "a/b"), concurrency.NewMutex(session(t, c),
		"a")
	require.NoError(t, deep.Lock(timeout(t)))
	require.NoError(t, flat.Lock(timeout(t)))
	require.NoError(t, flat.Unlock(timeout(t)))
	require.NoError(t, flat.TryLock(timeout(t)))
}

// Programs keep data beside a lock, such as what it protects.
func TestDataBelowTheNameIsNotInTheQueue(t *testing.T) {
	s, c := setup(t)
	s.Set("a/data=1", "a/77=1")
	m := concurrency.NewMutex(session(t, c), "a")
	require.NoError(t, m.Lock(timeout(t)))
	require.NoError(t, m.Unlock(timeout(t)))
	require.NoError(t, m.TryLock(timeout(t)))
	e := concurrency.NewElection(session(t, c), "a")
	require.NoError(t, m.Unlock(timeout(t)))
	_, err := e.Leader(timeout(t))
	require.Equal(t, concurrency.ErrElectionNoLeader, err)
}

func TestWaitingEndsWithTheContextAndLeavesTheQueue(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	ma := concurrency.NewMutex(session(t, c), "/l")
	mb := concurrency.NewMutex(session(t, c), "/l")
	require.NoError(t, ma.Lock(timeout(t)))
	ctx, cancel := context.WithCancel(timeout(t))
	go func() { wait(1); cancel() }()
	require.ErrorIs(t, mb.Lock(ctx), context.Canceled)
	resp, err := c.Get(timeout(t), "/l/", client.WithPrefix())
	require.NoError(t, err)
	require.Len(t, resp.Kvs, 1)
	require.Equal(t, ma.Key(), string(resp.Kvs[0].Key))
}

func TestWaitingEndsWithTheSession(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	b := session(t, c)
	ma, mb := concurrency.NewMutex(session(t, c), "/l"), concurrency.NewMutex(b, "/l")
	require.NoError(t, ma.Lock(timeout(t)))
	go func() { wait(1); b.Orphan() }()
	require.Equal(t, concurrency.ErrSessionExpired, mb.Lock(timeout(t)))
}

// lateContext is canceled, but its children do not know that yet. Each context is in this state for
// a moment.
type lateContext struct{ context.Context }

func (lateContext) Done() <-chan struct{} { return nil }

func TestACanceledSessionHasNotExpired(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	require.NoError(t, concurrency.NewMutex(session(t, c), "l").Lock(timeout(t)))
	ctx, cancel := context.WithCancel(timeout(t))
	defer cancel()
	waiter, err := concurrency.NewSession(c, concurrency.WithContext(ctx))
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- concurrency.NewMutex(waiter, "l").Lock(lateContext{ctx}) }()
	wait(1)
	cancel()
	require.ErrorIs(t, <-ended, context.Canceled)
}

func TestLockSurvivesCompactionWhileWaiting(t *testing.T) {
	s, c := setup(t)
	ma, mb := concurrency.NewMutex(session(t, c), "/l"), concurrency.NewMutex(session(t, c), "/l")
	require.NoError(t, ma.Lock(timeout(t)))
	compacted := false
	s.OnWatch = func(r *pb.WatchRequest) (*pb.WatchResponse, error) {
		if r.GetCreateRequest() == nil {
			return nil, nil
		}
		if !compacted { // the revision to wait from is compacted, and the owner has gone
			compacted = true
			s.Set("x=1", "x=2", "x=3")
			s.DeleteRange(context.Background(), &pb.DeleteRangeRequest{Key: []byte(ma.Key())})
			s.Compact(context.Background(), &pb.CompactionRequest{Revision: s.Rev()})
		}
		return nil, nil
	}
	require.NoError(t, mb.Lock(timeout(t)))
	require.True(t, compacted)
}

// lossy makes the server carry out the next transaction after a call of lose, but not answer it.
// The server calls lost then.
func lossy(s *fakekv.Server, lost func()) (lose func()) {
	var next atomic.Bool
	s.SetHook(func(ctx context.Context, m string, req any) error {
		if m != "KV/Txn" || !next.Swap(false) {
			return nil
		}
		if _, err := s.Txn(ctx, req.(*pb.TxnRequest)); err != nil {
			return err
		}
		lost()
		return status.Error(codes.Unavailable, "the connection broke")
	})
	return func() { next.Store(true) }
}

func TestALostAnswerIsAskedForAgain(t *testing.T) {
	s, c := setup(t)
	lose := lossy(s, func() {})
	a, b := concurrency.NewMutex(session(t, c), "/l"), concurrency.NewMutex(session(t, c), "/l")
	lose()
	require.NoError(t, a.Lock(timeout(t)))
	lose()
	require.Equal(t, concurrency.ErrLocked, b.TryLock(timeout(t)))
	lose()
	require.NoError(t, a.Unlock(timeout(t)))
	lose()
	require.NoError(t, b.TryLock(timeout(t)))
	e := concurrency.NewElection(session(t, c), "/e")
	lose()
	require.NoError(t, e.Campaign(timeout(t), "one"))
}

// A caller whose context ends without an answer does not have the lock. Its key must not stay.
func TestNoLockStaysWithACallerThatDoesNotKnow(t *testing.T) {
	s, c := setup(t)
	ctx, cancel := context.WithCancel(timeout(t))
	lose := lossy(s, cancel)
	our := session(t, c)
	m := concurrency.NewMutex(our, "/l")
	lose()
	require.ErrorIs(t, m.Lock(ctx), context.Canceled)
	require.NoError(t, concurrency.NewMutex(session(t, c), "/l").TryLock(timeout(t)))
	require.Equal(t, concurrency.ErrLockReleased, m.Unlock(timeout(t)))

	// Another lock of the same session uses the key.
	held := concurrency.NewMutex(our, "/m")
	require.NoError(t, held.Lock(timeout(t)))
	ctx, cancel = context.WithCancel(timeout(t))
	cancel()
	require.ErrorIs(t, concurrency.NewMutex(our, "/m").Lock(ctx), context.Canceled)
	require.Equal(t, concurrency.ErrLocked,
		concurrency.NewMutex(session(t, c), "/m").TryLock(timeout(t)))
}

func TestTheEndOfASessionHasAReason(t *testing.T) {
	_, c := setup(t)
	s := session(t, c)
	s.Orphan()
	require.ErrorIs(t, context.Cause(s.Ctx()), context.Canceled, "the program has ended it")

	lost, err := concurrency.NewSession(c, concurrency.WithLease(77))
	require.NoError(t, err)
	<-lost.Done()
	require.Equal(t, concurrency.ErrSessionExpired, context.Cause(lost.Ctx()))
}

func TestASessionWithoutAServerHasAReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nobody, err := client.NewFromURL(ports.Free(t))
		require.NoError(t, err)
		defer nobody.Close()
		_, err = concurrency.NewSession(nobody, concurrency.WithTTL(1))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "connection refused")
	})
}

func TestElection(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	a, b := session(t, c), session(t, c)
	ea, eb := concurrency.NewElection(a, "/e"), concurrency.NewElection(b, "/e")
	_, err := ea.Leader(timeout(t))
	require.Equal(t, concurrency.ErrElectionNoLeader, err)
	require.Equal(t, concurrency.ErrElectionNotLeader, ea.Proclaim(timeout(t), "x"))

	seen := eb.Observe(timeout(t))
	wait(1)
	require.NoError(t, ea.Campaign(timeout(t), "one"))
	value := func() string {
		t.Helper()
		select {
		case r, ok := <-seen:
			require.True(t, ok)
			return string(r.Kvs[0].Value)
		case <-time.After(testtime.Limit()):
			t.Fatal("expected a leader")
			return ""
		}
	}
	require.Equal(t, "one", value())
	wait(1)
	require.NoError(t, ea.Proclaim(timeout(t), "two"))
	require.Equal(t, "two", value())

	won := make(chan error, 1)
	go func() { won <- eb.Campaign(timeout(t), "three") }()
	wait(1)
	require.NoError(t, ea.Resign(timeout(t)))
	require.NoError(t, <-won)
	require.Equal(t, "three", value())
	require.NoError(t, ea.Resign(timeout(t)), "a second Resign has no effect")
	resp, err := eb.Leader(timeout(t))
	require.NoError(t, err)
	require.Equal(t, eb.Key(), string(resp.Kvs[0].Key))

	re := concurrency.ResumeElection(b, "/e", eb.Key(), eb.Rev())
	require.NoError(t, re.Proclaim(timeout(t), "four"))
	require.Equal(t, "four", value())
	require.NoError(t, re.Resign(timeout(t)))
	require.Equal(t, concurrency.ErrElectionNotLeader, eb.Proclaim(timeout(t), "late"))
}

func TestCampaignAgainChangesTheValue(t *testing.T) {
	_, c := setup(t)
	e := concurrency.NewElection(session(t, c), "/e")
	require.NoError(t, e.Campaign(timeout(t), "one"))
	require.NoError(t, e.Campaign(timeout(t), "two"))
	resp, err := e.Leader(timeout(t))
	require.NoError(t, err)
	require.Equal(t, "two", string(resp.Kvs[0].Value))
}

func TestSessionAdoptsALease(t *testing.T) {
	_, c := setup(t)
	g, err := c.Grant(timeout(t), 30)
	require.NoError(t, err)
	s, err := concurrency.NewSession(c, concurrency.WithLease(g.ID))
	require.NoError(t, err)
	require.Equal(t, g.ID, s.Lease())
	_, err = c.Revoke(timeout(t), g.ID)
	require.NoError(t, err)
	s.Orphan()
	<-s.Done()
	require.Error(t, s.Ctx().Err())
}

// The older key is data, so TryLock reads the queue again. Its own key is gone by then.
func TestTryLockChecksItsOwnKey(t *testing.T) {
	s, c := setup(t)
	s.Set("a/data=1")
	our := session(t, c)
	s.SetHook(func(ctx context.Context, method string, _ any) (err error) {
		if method == "KV/Range" {
			_, err = s.DeleteRange(ctx,
				&pb.DeleteRangeRequest{Key: fmt.Appendf(nil, "a/%x", our.Lease())})
		}
		return err
	})
	require.Equal(t, concurrency.ErrSessionExpired,
		concurrency.NewMutex(our, "a").TryLock(timeout(t)))
}

// The deletion of a failed Unlock may reach the server after the next Lock.
func TestALateUnlockDoesNotFreeTheNextLock(t *testing.T) {
	s, c := setup(t)
	ctx, cancel := context.WithCancel(timeout(t))
	var delayed atomic.Pointer[pb.TxnRequest]
	s.SetHook(func(_ context.Context, _ string, req any) error {
		txn, ok := req.(*pb.TxnRequest)
		if ok && txn.Success[0].GetRequestDeleteRange() != nil && delayed.CompareAndSwap(nil, txn) {
			cancel()
			return status.Error(codes.Unavailable, "the connection broke")
		}
		return nil
	})
	m := concurrency.NewMutex(session(t, c), "l")
	require.NoError(t, m.Lock(timeout(t)))
	require.Error(t, m.Unlock(ctx))
	require.NoError(t, m.Lock(timeout(t)))
	_, err := s.Txn(timeout(t), delayed.Load())
	require.NoError(t, err)
	require.Equal(t, concurrency.ErrLocked,
		concurrency.NewMutex(session(t, c), "l").TryLock(timeout(t)))
}

// The work of a leader often ends with its context, before the deferred Resign.
func TestResignAfterAKnownLossNeedsNoServer(t *testing.T) {
	_, c := setup(t)
	e := concurrency.NewElection(session(t, c), "e")
	ctx, cancel := context.WithCancel(timeout(t))
	defer cancel()
	require.NoError(t, e.Campaign(ctx, "a"))
	_, err := c.Delete(ctx, e.Key())
	require.NoError(t, err)
	require.Equal(t, concurrency.ErrElectionNotLeader, e.Proclaim(ctx, "b"))
	cancel()
	require.NoError(t, e.Resign(ctx))
}

// The key of a waiter is deleted, and its session enters the queue again, behind another session.
func TestAWaiterDoesNotTakeALaterKeyForItsOwn(t *testing.T) {
	s, c := setup(t)
	wait := watching(t, s)
	holder, our := concurrency.NewMutex(session(t, c), "l"), session(t, c)
	require.NoError(t, holder.Lock(timeout(t)))
	result := make(chan error, 1)
	go func() { result <- concurrency.NewMutex(our, "l").Lock(timeout(t)) }()
	wait(1)

	key := fmt.Sprintf("l/%x", our.Lease())
	_, err := c.Delete(timeout(t), key)
	require.NoError(t, err)
	for _, next := range []client.LeaseID{session(t, c).Lease(), our.Lease()} {
		_, err = c.Put(timeout(t), fmt.Sprintf("l/%x", next), "", client.WithLease(next))
		require.NoError(t, err)
	}
	require.NoError(t, holder.Unlock(timeout(t)))
	require.Equal(t, concurrency.ErrSessionExpired, <-result)
}
