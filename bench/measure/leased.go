package measure

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/bench/report"
)

// keysPerLease is the number of objects that share a lease in Kubernetes, at most.
const keysPerLease = 1000

// longLease is a TTL that outlasts a run.
const longLease = 10 * time.Hour

// loadWithLeases is loadLarge with a new lease for each n puts. The leases outlast the run.
func loadWithLeases(n int) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		return s.grantAndLoad(ctx, n, time.Now().Add(longLease))
	}
}

// grant grants n leases. Their IDs count from 1, and they end in the second before end.
func (s *subject) grant(ctx context.Context, n int, end time.Time) error {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return err
	}
	defer cs.close()
	return s.times(cs, n, func(c conn, i int) error {
		_, err := pb.NewLeaseClient(c).LeaseGrant(ctx,
			&pb.LeaseGrantRequest{ID: int64(1 + i), TTL: int64(time.Until(end).Seconds())})
		return err
	})
}

// grantAndLoad is loadLarge with a new lease for each n puts. They end in the second before end.
func (s *subject) grantAndLoad(ctx context.Context, n int, end time.Time) error {
	if err := s.grant(ctx, (s.plan.Keys+n-1)/n, end); err != nil {
		return err
	}
	return s.loadLeased(ctx, loadPrefix, s.plan.Keys, s.plan.ValueSize,
		func(i int) int64 { return int64(1 + i/n) })
}

// revokeOne is the scene in which one lease ends. Every nth key of the large store has no lease,
// and all other keys have this lease. With n = 0, all keys have it.
func revokeOne(p *Plan, n int) *scene {
	work, others := fmt.Sprintf("leased: revoke a lease with %d keys", p.Keys), 0
	if n > 0 {
		others = (p.Keys + n - 1) / n
		work = fmt.Sprintf("leased: revoke a lease with all but %d of %d keys", others, p.Keys)
	}
	if n == 2 {
		work = fmt.Sprintf("leased: revoke a lease with half of %d keys", p.Keys)
	}
	load := func(ctx context.Context, s *subject) error {
		if err := s.grant(ctx, 1, time.Now().Add(longLease)); err != nil {
			return err
		}
		return s.loadLeased(ctx, loadPrefix, p.Keys, p.ValueSize, func(i int) int64 {
			if n > 0 && i%n == 0 {
				return 0
			}
			return 1
		})
	}
	revoke := func(ctx context.Context, _ *subject, c *grpc.ClientConn, _ report.Sample) error {
		_, err := pb.NewLeaseClient(c).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 1})
		if err != nil && status.Code(err) != codes.Unavailable { // after a timeout, it continues
			return err
		}
		from, to := under(loadPrefix)
		return awaitCount(ctx, c, from, to, others, errors.New("measure: keys outlive their lease"))
	}
	return deletion(work, load, revoke)
}

// keysExpire lets the leases of all keys end in one second. The keys of a lease lie between those
// of the others. The time runs from the end of that second until all keys are gone.
func keysExpire(ctx context.Context, s *subject) (report.Sample, error) {
	// The first load shows how long the second one takes, which attaches the keys to leases.
	began := time.Now()
	if err := loadLarge(ctx, s); err != nil {
		return nil, err
	}
	end := time.Now().Add(3*time.Since(began) + 2*s.plan.Settle + 4*time.Second)
	if err := s.grantAndLoad(ctx, keysPerLease, end); err != nil {
		return nil, err
	}
	time.Sleep(time.Until(end) - 2*time.Second - s.plan.Settle)
	return disturbed(func(
		ctx context.Context, _ *subject, c *grpc.ClientConn, into report.Sample,
	) error {
		from, to := under(loadPrefix)
		err := goneAfter(ctx, c, from, to, errors.New("measure: keys outlive their leases"))
		into[report.Time] = max(0, time.Since(end).Seconds())
		return err
	})(ctx, s)
}
