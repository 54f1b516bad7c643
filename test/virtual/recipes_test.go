//go:build long

package virtual_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/test/virtual"
)

// recipeCalls has each call of the Go client that waits or holds something. Its checker lets a
// victim make the call, lets a mishap happen, and checks the guarantee of the recipe.
var recipeCalls = []struct {
	name  string
	check func(s *story, victim *actor)
}{
	{"Session", checkSession},
	{"lease keep-alive", checkKeepAliveCommand},

	{"Mutex.Lock waits", mutexClaim.checkWaiting},
	{"Mutex.TryLock", tryLockClaim.checkWaiting},
	{"Mutex holds", mutexClaim.checkHolding},
	{"Mutex.Unlock", mutexClaim.checkReleasing},
	{"Election.Campaign waits", campaignClaim.checkWaiting},
	{"Election holds", campaignClaim.checkHolding},
	{"Election.Resign", campaignClaim.checkReleasing},
	{"RWMutex.Lock waits", writerClaim.checkWaiting},
	{"RWMutex holds a writer", writerClaim.checkHolding},
	{"RWMutex.Unlock", writerClaim.checkReleasing},
	{"RWMutex.RLock waits", readerClaim.checkWaiting},
	{"RWMutex holds a reader", readerClaim.checkHolding},
	{"RWMutex.RUnlock", readerClaim.checkReleasing},
	{"lock.Acquire waits", lockClaim.checkWaiting},
	{"lock.Held holds", lockClaim.checkHolding},
	{"lock.Held.Release", lockClaim.checkReleasing},
	{"election.Run waits", runClaim.checkWaiting},
	{"election.Run leads", runClaim.checkHolding},
	{"election.Run ends", runClaim.checkReleasing},

	{"Barrier.Hold", checkBarrierHolder},
	{"Barrier.Wait", checkBarrierWaiter},
	{"DoubleBarrier.Enter", checkEntering},
	{"DoubleBarrier.Leave", checkLeaving},

	{"Queue.Dequeue", checkDequeue},
	{"PriorityQueue.Dequeue", checkPriorityDequeue},
	{"queue.Tasks", checkTasks},
	{"queue.Task.Done", checkTaskDone},
	{"queue.Task.Release", checkTaskRelease},

	{"registry.Register", checkRegistration},
	{"registry.Instances", instancesView.check},
	{"endpoints.NewWatchChannel", endpointsView.check},
	{"election.Leaders", leadersView.check},
	{"Election.Observe", observeView.check},
	{"Table.Follow", followView.check},
	{"Table.Cache", cacheView.check},
	{"leasing owns a key", checkLeasingOwner},
	{"leasing writes a key", checkLeasingWriter},
	{"leasing reads a key with a lease", checkLeasingOfLeasedKey},
}

// mishap is what happens to the victim: to its call, or while it waits or holds something.
type mishap string

const (
	noMishap       mishap = "nothing"
	leaseRevoked   mishap = "the lease is revoked"
	leaseExpires   mishap = "the lease expires"
	clusterDown    mishap = "the cluster is down"
	keyDeleted     mishap = "the key is deleted"
	contextEnds    mishap = "the context ends"
	outcomeUnknown mishap = "the outcome is unknown" // the context ends before the response comes
	responseLost   mishap = "a response is lost"     // the context goes on
	callRepeated   mishap = "the call is repeated"   // the context of the first one had ended
	processDies    mishap = "the process dies"
)

var mishaps = []mishap{noMishap, leaseRevoked, leaseExpires, clusterDown, keyDeleted, contextEnds,
	outcomeUnknown, responseLost, callRepeated, processDies}

func (m mishap) is(oneOf ...mishap) bool { return slices.Contains(oneOf, m) }

// harmless reports whether each call has to succeed in spite of the mishap.
func (m mishap) harmless() bool { return m.is(noMishap, responseLost, callRepeated) }

// endsSession reports whether the victim loses its lease, at once or after the TTL.
func (m mishap) endsSession() bool {
	return m.is(leaseRevoked, leaseExpires, clusterDown, processDies)
}

// takesKey reports whether the victim loses the keys of its lease.
func (m mishap) takesKey() bool { return m.endsSession() || m == keyDeleted }

func TestRecipesKeepTheirGuarantees(t *testing.T) {
	for _, call := range recipeCalls {
		for _, m := range mishaps {
			t.Run(call.name+"/"+string(m), func(t *testing.T) {
				tell(t, virtual.Features{Voters: 1}, func(_ *testing.T, s *story) {
					call.check(s, s.newActor(m, victimTTL))
				})
			})
		}
	}
}

const (
	victimTTL = 10 * time.Second
	// bystanderTTL outlasts each story. So no expiry hides a key that a recipe has left behind.
	bystanderTTL = time.Hour
)

// actor is a process with its own client.
type actor struct {
	*client.Client
	s      *story
	mishap mishap
	ttl    time.Duration
	dialer grpc.DialOption
	cutOff func()
	ctx    context.Context // of its calls
	cancel context.CancelFunc

	// armed ends the context of the call whose next write gets no timely response.
	armed  atomic.Pointer[context.CancelFunc]
	mu     sync.Mutex
	leases []clientv3.LeaseID
}

func (s *story) newActor(m mishap, ttl time.Duration) *actor {
	a := &actor{s: s, mishap: m, ttl: ttl}
	a.ctx, a.cancel = context.WithCancel(s.ctx)
	a.dialer, a.cutOff = s.DialerWithCut()
	var err error
	a.Client, err = client.New(client.Config{Endpoints: s.URLs(), Log: discardedLog,
		DialOptions: []grpc.DialOption{a.dialer, grpc.WithChainUnaryInterceptor(a.intercept)}})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = a.Close() }) // the process may have died
	return a
}

var discardedLog = slog.New(slog.DiscardHandler)

func (s *story) bystander() *actor { return s.newActor(noMishap, bystanderTTL) }

func (a *actor) session() *concurrency.Session {
	session, err := concurrency.NewSession(a.Client, concurrency.WithTTL(int(a.ttl.Seconds())))
	require.NoError(a.s.t, err)
	return session
}

// intercept notes the leases of the actor, and withholds the response to a write.
func (a *actor) intercept(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if err := invoke(ctx, method, req, reply, cc, opts...); err != nil {
		return err
	}
	if granted, ok := reply.(*pb.LeaseGrantResponse); ok {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.leases = append(a.leases, clientv3.LeaseID(granted.ID))
		return nil
	}
	if !changesKeys(req) {
		return nil
	}
	endCall := a.armed.Swap(nil)
	if endCall == nil {
		return nil
	}
	if a.mishap == responseLost {
		return status.Error(codes.Unavailable, "the connection broke")
	}
	(*endCall)()
	select {
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	case <-time.After(time.Second):
		return nil
	}
}

func changesKeys(req any) bool {
	switch r := req.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.LeaseRevokeRequest:
		return true
	case *pb.TxnRequest:
		return slices.ContainsFunc(r.Success, func(op *pb.RequestOp) bool {
			return op.GetRequestRange() == nil
		})
	}
	return false
}

// call makes a call, with the mishaps that happen to calls.
func (a *actor) call(f func(context.Context) error) error {
	ctx, cancel := context.WithCancel(a.ctx)
	defer cancel()
	switch a.mishap {
	case outcomeUnknown, responseLost:
		a.armed.Store(&cancel)
		defer a.armed.Store(nil)
	case callRepeated:
		cancel()
		if f(ctx) == nil {
			return nil
		}
		return f(a.ctx)
	}
	return f(ctx)
}

// insist is call for a program that repeats a failed call with a new context.
func (a *actor) insist(f func(context.Context) error) error {
	if a.call(f) == nil {
		return nil
	}
	return f(a.s.ctx)
}

// pendingCall is a call in the background.
type pendingCall struct {
	s     *story
	ended atomic.Bool
	err   error
}

// begin calls f in the background, and gives it the time to reach its wait.
func (s *story) begin(f func() error) *pendingCall {
	p := &pendingCall{s: s}
	go func() {
		p.err = f()
		p.ended.Store(true)
	}()
	time.Sleep(2 * time.Second)
	return p
}

func (p *pendingCall) succeeded() bool { return p.ended.Load() && p.err == nil }

func (p *pendingCall) result(what string) error {
	p.s.t.Helper()
	p.s.await(what, p.ended.Load)
	return p.err
}

func (a *actor) grantedLeases() []clientv3.LeaseID {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.leases)
}

// keys returns the keys that have a lease of the actor.
func (a *actor) keys() (keys []string) {
	leases := a.grantedLeases()
	for _, kv := range a.s.get(a.s.k, "", clientv3.WithPrefix()).Kvs {
		if slices.Contains(leases, clientv3.LeaseID(kv.Lease)) {
			keys = append(keys, string(kv.Key))
		}
	}
	return keys
}

// strike lets those mishaps happen that come while the actor waits or holds something.
func (a *actor) strike() {
	s := a.s
	switch a.mishap {
	case leaseRevoked:
		for _, id := range a.grantedLeases() {
			_, _ = s.k.Revoke(s.ctx, id) // the actor may have revoked it
		}
	case leaseExpires:
		a.cutOff()
		time.Sleep(2 * a.ttl)
		s.Repair()
	case clusterDown:
		s.Members[0].Crash()
		time.Sleep(2 * a.ttl)
		s.start(s.Members[0])
	case keyDeleted:
		for _, key := range a.keys() {
			s.ok(s.k.Delete(s.ctx, key))
		}
	case contextEnds:
		a.cancel()
	case processDies:
		_ = a.Close() // it sends nothing, so the leases stay
	}
	time.Sleep(time.Second)
}

// settle waits until each lease that nobody renews has expired, and all clients have reconnected.
func (s *story) settle() { time.Sleep(3 * victimTTL) }
