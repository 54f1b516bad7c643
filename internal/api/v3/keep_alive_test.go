package v3

import (
	"context"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	commitTime  = 20 * time.Millisecond
	endingLease = 3000
)

// renewer is a member, and a stream on which a client renews the leases from 1 on. The TTL of each
// lease is its ID. Leases with an odd ID need no commit.
type renewer struct {
	*member
	grpc.ServerStream
	t        *testing.T
	ctx      context.Context
	leases   int64
	end      error // of the requests
	failure  error // of Renew
	ending   int   // so many more times, endingLease is not revoked yet
	repeated bool  // endingLease has been in a round
	received atomic.Int64
	answered atomic.Int64
	sendTime time.Duration // of each response
}

func (r *renewer) Context() context.Context           { return r.ctx }
func (r *renewer) RenewAtOnce(id int64) (int64, bool) { return id, id%2 == 1 }

func (r *renewer) Renew(_ context.Context, ids []int64) ([]int64, error) {
	time.Sleep(commitTime)
	require.LessOrEqual(r.t, len(ids), wire.MaxRenewals)
	require.LessOrEqual(r.t, r.received.Load()-r.answered.Load(), int64(maxKeepAlives))
	ttls := slices.Clone(ids)
	if i := slices.Index(ids, endingLease); i >= 0 && r.ending > 0 {
		ttls[i], r.ending = wire.LeaseEnding, r.ending-1
		// The first round with this lease begins and ends by chance.
		require.True(r.t, !r.repeated || len(ids) == wire.MaxRenewals, "later leases are renewed")
		r.repeated = true
	}
	return ttls, r.failure
}

func (r *renewer) RecvMsg(m any) (err error) {
	if r.received.Load() == r.leases {
		return r.end
	}
	m.(*raw).b, err = proto.Marshal(&pb.LeaseKeepAliveRequest{ID: r.received.Add(1)})
	return err
}

func (r *renewer) SendMsg(m any) error {
	var a pb.LeaseKeepAliveResponse
	err := proto.Unmarshal(m.(*wire.Frame).AppendTo(nil), &a)
	time.Sleep(r.sendTime)
	if n := r.answered.Add(1); a.ID != n || a.TTL != a.ID {
		r.t.Errorf("response %d is %v", n, &a)
	}
	return err
}

func TestRenewalsOfAStreamShareCommits(t *testing.T) {
	const leases = 5 * wire.MaxRenewals
	for _, tc := range []struct {
		name     string
		end      error
		failure  error
		ending   int
		want     error
		answered int64
		commits  int // the time of so many at most
	}{
		{"the client closes", io.EOF, nil, 0, nil, leases, 3},
		{"a refusal", wire.ErrPermissionDenied, nil, 0, wire.ErrPermissionDenied, leases, 3},
		{"a commit fails", io.EOF, wire.ErrTimeout, 0, wire.ErrTimeout, 1, 1},
		{"a lease ends", io.EOF, nil, 3, nil, leases, 17},
		{"its revoke never comes", io.EOF, nil, 1000, wire.ErrTimeout, endingLease - 1, 60},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := newMember(t)
			s := newTestServer(t, m, nil).interceptor.service
			synctest.Test(t, func(t *testing.T) {
				r := &renewer{member: m, t: t, ctx: t.Context(), leases: leases, end: tc.end,
					failure: tc.failure, ending: tc.ending}
				server := leaseServer{Leases: r, service: &service{Member: r, access: s.access}}
				began := time.Now()
				require.Equal(t, tc.want, server.keepAlive(r))
				require.Equal(t, tc.answered, r.answered.Load())
				require.LessOrEqual(t, time.Since(began), time.Duration(tc.commits)*commitTime)
			})
		})
	}
}

// The responses of a round take as long as the round. One after the other, they would take twice
// the time.
func TestResponsesLeaveDuringTheNextRound(t *testing.T) {
	const rounds = 10
	m := newMember(t)
	s := newTestServer(t, m, nil).interceptor.service
	synctest.Test(t, func(t *testing.T) {
		r := &renewer{member: m, t: t, ctx: t.Context(), leases: rounds * wire.MaxRenewals,
			end: io.EOF, sendTime: commitTime / wire.MaxRenewals}
		server := leaseServer{Leases: r, service: &service{Member: r, access: s.access}}
		began := time.Now()
		require.NoError(t, server.keepAlive(r))
		require.Equal(t, r.leases, r.answered.Load())
		require.LessOrEqual(t, time.Since(began), (rounds+2)*commitTime)
	})
}

// overtaker is a renewer whose first round is slow, like one that needs the log of a slow disk.
type overtaker struct {
	*renewer
	delay   time.Duration
	renewed sync.Map // the time of the last renewal of each lease
	count   atomic.Int64
	oldest  time.Duration // the longest time from a renewal to its response
}

func (*overtaker) RenewAtOnce(int64) (int64, bool) { return 0, false }

func (o *overtaker) Renew(ctx context.Context, ids []int64) ([]int64, error) {
	if ids[0] == 1 {
		time.Sleep(o.delay)
	}
	ttls, err := o.renewer.Renew(ctx, ids)
	for _, id := range ids {
		o.renewed.Store(id, time.Now())
	}
	o.count.Add(int64(len(ids)))
	return ttls, err
}

func (o *overtaker) SendMsg(m any) error {
	at, _ := o.renewed.Load(o.answered.Load() + 1)
	o.oldest = max(o.oldest, time.Since(at.(time.Time)))
	return o.renewer.SendMsg(m)
}

// etcd's client counts the TTL from the response, and renews again after a third of it. So it would
// lose a lease whose response has waited for long behind an earlier round.
func TestResponsesBehindASlowRoundAreNotOutdated(t *testing.T) {
	const leases = 3 * wire.MaxRenewals
	for delay, again := range map[time.Duration]bool{commitTime: false, 4 * time.Second: true} {
		t.Run(delay.String(), func(t *testing.T) {
			m := newMember(t)
			s := newTestServer(t, m, nil).interceptor.service
			synctest.Test(t, func(t *testing.T) {
				o := &overtaker{delay: delay, renewer: &renewer{member: m, t: t, ctx: t.Context(),
					leases: leases, end: io.EOF}}
				server := leaseServer{Leases: o, service: &service{Member: o, access: s.access}}
				began := time.Now()
				require.NoError(t, server.keepAlive(o))
				require.EqualValues(t, leases, o.answered.Load())
				require.LessOrEqual(t, o.oldest, commitTime)
				require.Equal(t, again, o.count.Load() > leases, "leases are renewed twice")
				// The slow round, all repeated ones at once, and a rest of less than overlapFrom.
				require.LessOrEqual(t, time.Since(began), delay+3*commitTime)
			})
		})
	}
}

func TestTheOwnerOfALeaseDoesNotKeepItsStream(t *testing.T) {
	m, owners := newMember(t), &access.Owners{}
	s := &service{Member: m, access: newTestServer(t, m, nil).interceptor.access}
	s.cfg.Owners = owners
	var stream weak.Pointer[renewer]
	synctest.Test(t, func(t *testing.T) {
		r := &renewer{member: m, t: t, ctx: t.Context(), leases: 1, end: io.EOF}
		stream = weak.Make(r)
		server := leaseServer{Leases: r, service: s}
		require.NoError(t, server.keepAlive(r))
	})
	runtime.GC()
	require.True(t, stream.Value() == nil, "the stream is still in the heap")
	require.NotNil(t, owners.Of(1))
}
