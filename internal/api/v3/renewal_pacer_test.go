package v3

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestHowLongARenewalMayWait(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	for name, c := range map[string]struct{ ttl, age, want time.Duration }{
		"etcd's client":               {10 * s, 3500 * ms, 250 * ms},
		"a long lease":                {60 * s, 20 * s, 250 * ms},
		"a short lease":               {4 * s, 1500 * ms, 100 * ms},
		"the shortest lease":          {2 * s, s, 0},
		"one renewal after the other": {10 * s, s, 0},
		"near the half":               {10 * s, 4750 * ms, 0},
		"at the last moment":          {10 * s, 9990 * ms, 0},
		"a lease that is gone":        {0, 3 * s, 0},
	} {
		assert.Equal(t, c.want, renewalWindow(c.ttl, c.age), name)
	}
}

func TestAStreamRemembersFewLeases(t *testing.T) {
	past := pastRenewals{}
	for id := range int64(1000) {
		past.note(id, 1, time.Now(), 10)
		require.LessOrEqual(t, len(past), maxRemembered)
	}
}

// pacedMember is a member whose rounds take a fixed time. All leases have the same TTL. One with a
// negative ID does not exist.
type pacedMember struct {
	*member
	t         *testing.T
	server    *leaseServer
	roundTime time.Duration
	ttl       int64
	rounds    atomic.Int64
	failure   atomic.Pointer[error]

	elections atomic.Uint64
	ending    atomic.Bool  // in the next round, the lease waits for its revoke
	closed    atomic.Int64 // a round with this lease waits for slowDisk
}

const slowDisk = 8 * time.Second

func (r *pacedMember) View() *machine.View {
	v := *r.member.View()
	v.Term += r.elections.Load()
	return &v
}

func (r *pacedMember) RenewAtOnce(int64) (int64, bool) { return 0, false }

func (r *pacedMember) Renew(_ context.Context, ids []int64) (ttls []int64, _ error) {
	r.rounds.Add(1)
	assert.LessOrEqual(r.t, len(ids), wire.MaxRenewals)
	time.Sleep(r.roundTime)
	if closed := r.closed.Load(); closed != 0 && slices.Contains(ids, closed) {
		time.Sleep(slowDisk)
	}
	if err := r.failure.Load(); err != nil {
		return nil, *err
	}
	if r.ending.Swap(false) {
		return []int64{wire.LeaseEnding}, nil
	}
	for _, id := range ids {
		ttls = append(ttls, min(r.ttl, max(0, r.ttl*id)))
	}
	return ttls, nil
}

func withRegistry(t *testing.T, roundTime time.Duration, f func(t *testing.T, r *pacedMember)) {
	m := newMember(t)
	s := newTestServer(t, m, nil).interceptor.service
	synctest.Test(t, func(t *testing.T) {
		r := &pacedMember{member: m, t: t, roundTime: roundTime, ttl: 10}
		r.server = &leaseServer{Leases: r, service: &service{Member: r, access: s.access}}
		f(t, r)
	})
}

// instance is the keep-alive stream of one client.
type instance struct {
	grpc.ServerStream
	ctx       context.Context
	ttl       int64
	leave     func()
	requests  chan int64
	responses chan *pb.LeaseKeepAliveResponse
	ended     chan error
}

func (r *pacedMember) connect() *instance {
	i := &instance{ttl: r.ttl, requests: make(chan int64), ended: make(chan error, 1),
		responses: make(chan *pb.LeaseKeepAliveResponse, 2)}
	i.ctx, i.leave = context.WithCancel(r.t.Context())
	go func() { i.ended <- r.server.keepAlive(i) }()
	return i
}

func (i *instance) Context() context.Context { return i.ctx }

func (i *instance) RecvMsg(m any) (err error) {
	select {
	case id := <-i.requests:
		m.(*raw).b, err = proto.Marshal(&pb.LeaseKeepAliveRequest{ID: id})
		return err
	case <-i.ctx.Done():
		return io.EOF
	}
}

func (i *instance) SendMsg(m any) error {
	response := new(pb.LeaseKeepAliveResponse)
	err := proto.Unmarshal(m.(*wire.Frame).AppendTo(nil), response)
	i.responses <- response
	return err
}

// renew returns how long the response has taken.
func (i *instance) renew(t *testing.T, id int64) time.Duration {
	began := time.Now()
	i.requests <- id
	response := <-i.responses
	assert.Equal(t, id, response.ID)
	assert.Equal(t, id > 0, response.TTL == i.ttl)
	return time.Since(began)
}

const renewalPeriod = 3500 * time.Millisecond

// run lets n instances renew for some periods, and returns the longest time of a renewal.
func (r *pacedMember) run(n, periods int, beside func()) time.Duration {
	var longest atomic.Int64
	var running sync.WaitGroup
	for id := range n {
		running.Go(func() {
			time.Sleep(renewalPeriod * time.Duration(id) / time.Duration(n))
			i := r.connect()
			for range periods {
				took := i.renew(r.t, int64(1+id))
				for old := longest.Load(); int64(took) > old; old = longest.Load() {
					longest.CompareAndSwap(old, int64(took))
				}
				time.Sleep(renewalPeriod - took)
			}
		})
	}
	time.Sleep(renewalPeriod * 3 / 2) // each instance has made its first renewal
	beside()
	running.Wait()
	return time.Duration(longest.Load())
}

// crowd is a number of instances at one member of which many renew within one window.
const crowd = 100

func TestDenseRenewalsShareRounds(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		longest := r.run(crowd, 2, func() {})
		shared := r.rounds.Load() - crowd // the first renewal of each has its own round
		assert.LessOrEqual(t, shared, int64(renewalPeriod/maxRenewalWindow+2))
		assert.LessOrEqual(t, longest, maxRenewalWindow)
	})
}

func TestSparseRenewalsDoNotWait(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		assert.Equal(t, time.Millisecond, r.run(10, 4, func() {}))
	})
}

// openWindow lets the next periodic renewals wait for a whole window.
func (r *pacedMember) openWindow() {
	p := &r.server.pacer
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastBegin, p.lastTook = time.Now(), r.roundTime
}

func (r *pacedMember) join(id int64) *renewalRound { return r.joinFor(id, maxRenewalWindow) }

func (r *pacedMember) joinFor(id int64, window time.Duration) *renewalRound {
	round := newRenewalRound(wire.Header{}, []int64{id})
	r.server.pacer.join(r, waitingRenewal{round: round}, window)
	return round
}

func TestTheShortestWindowOfARoundCounts(t *testing.T) {
	const short = 50 * time.Millisecond
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		r.openWindow()
		first := r.join(1)
		r.joinFor(2, short)
		r.joinFor(3, 2*short)
		<-first.done
		assert.Equal(t, short, first.ended.Sub(first.began))
		assert.EqualValues(t, 1, r.rounds.Load())
	})
}

func TestAFullRoundTakesNoMoreLeases(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		r.openWindow()
		for id := range int64(wire.MaxRenewals) {
			r.join(id)
		}
		<-r.join(wire.MaxRenewals).done
		assert.EqualValues(t, 2, r.rounds.Load())
	})
}

func TestSlowRoundsLeaveNoTimeToWait(t *testing.T) {
	const slow = 300 * time.Millisecond
	withRegistry(t, slow, func(t *testing.T, r *pacedMember) {
		r.run(crowd, 2, func() {})
		assert.Equal(t, slow, r.run(crowd, 3, func() {}))
	})
}

func TestSomeRenewalsNeverWait(t *testing.T) {
	const round = time.Millisecond
	withRegistry(t, round, func(t *testing.T, r *pacedMember) {
		assert.Equal(t, round, r.run(1, 4, func() {}), "the only client")
		r.run(crowd, 6, func() {
			i := r.connect()
			assert.Equal(t, round, i.renew(t, 1001), "the first one")
			assert.Equal(t, round, i.renew(t, 1001), "the next one at once")
			time.Sleep(9 * time.Second)
			assert.Equal(t, round, i.renew(t, 1001), "a late one")

			time.Sleep(renewalPeriod)
			r.openWindow()
			i.requests <- 1001
			synctest.Wait()
			began := time.Now()
			i.requests <- -1
			assert.EqualValues(t, 10, (<-i.responses).TTL)
			assert.Zero(t, (<-i.responses).TTL)
			assert.LessOrEqual(t, time.Since(began), 2*round, "one behind a renewal that waits")
		})
	})
}

func TestASharedRoundEndsForEachStreamByItself(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		leaving, staying := r.connect(), r.connect()
		leaving.renew(t, 2)
		staying.renew(t, 3)
		waitTogether := func() {
			time.Sleep(renewalPeriod)
			r.openWindow()
			staying.requests <- 3
			synctest.Wait()
		}

		waitTogether()
		leaving.requests <- 2
		synctest.Wait()
		began := time.Now()
		leaving.leave()
		<-leaving.ended
		assert.Zero(t, time.Since(began))
		assert.EqualValues(t, 10, (<-staying.responses).TTL)

		waitTogether()
		r.failure.Store(new(error(wire.ErrTimeout)))
		assert.Equal(t, wire.ErrTimeout, <-staying.ended)
	})
}

func TestAnOpenLeaseDoesNotWaitForTheDisksWithAClosedOne(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		open, closed := r.connect(), r.connect()
		closed.renew(t, 3)
		r.elections.Add(1)
		r.closed.Store(3)
		open.renew(t, 2)

		time.Sleep(renewalPeriod)
		r.openWindow()
		closed.requests <- 3
		synctest.Wait()
		assert.LessOrEqual(t, open.renew(t, 2), maxRenewalWindow)
		<-closed.responses
	})
}

func TestRenewalsShareRoundsAgainAfterAnElection(t *testing.T) {
	const instances, periods = crowd, 8
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		r.run(instances, periods, func() { r.elections.Add(1) })
		// Each instance has a round of its own at its start, and one after the election.
		assert.Less(t, r.rounds.Load(), int64(instances*periods/2))
	})
}

func TestEachLeaseOfASharedRoundGetsItsOwnTTL(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		r.openWindow()
		living, gone := r.join(1), r.join(-1)
		<-gone.done
		assert.Equal(t, []int64{10}, living.ttls)
		assert.Equal(t, []int64{0}, gone.ttls, "its client must learn that the lease is gone")
		assert.EqualValues(t, 1, r.rounds.Load())
	})
}

func TestAStreamWithOneLeaseEndsItsRenewalsAsAnyOther(t *testing.T) {
	withRegistry(t, time.Second, func(t *testing.T, r *pacedMember) {
		onTime := func() *instance {
			i := r.connect()
			i.renew(t, 2)
			time.Sleep(renewalPeriod - time.Second)
			return i
		}
		i := onTime()
		r.ending.Store(true)
		assert.Equal(t, 2*time.Second+revokePause, i.renew(t, 2), "it asks again if it ends")

		i = onTime()
		i.requests <- 2
		synctest.Wait()
		began := time.Now()
		i.leave()
		<-i.ended
		assert.Zero(t, time.Since(began))
		time.Sleep(time.Second)
		assert.Empty(t, i.responses, "after the end of the call")

		i = onTime()
		r.failure.Store(new(error(wire.ErrTimeout)))
		i.requests <- 2
		assert.Equal(t, wire.ErrTimeout, <-i.ended)
	})
}

func TestTheWindowOfAShortLeaseHoldsForItsStream(t *testing.T) {
	withRegistry(t, time.Millisecond, func(t *testing.T, r *pacedMember) {
		r.ttl = 4
		i := r.connect()
		i.renew(t, 2)
		time.Sleep(1500 * time.Millisecond)
		r.openWindow()
		assert.Equal(t, 100*time.Millisecond, i.renew(t, 2))
	})
}
