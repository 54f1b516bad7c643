package measure

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

const (
	instancesPerService = 20
	instanceTTL         = 10  // seconds
	instanceLifetime    = 600 // seconds until an instance registers again
	instanceListsEvery  = 100 // seconds
	instanceSize        = 300

	// etcd's client renews after a third of the TTL, at its next tick of 500 ms.
	renewalPeriod = 3500 * time.Millisecond
)

// registrySizes are the points of a curve. A plan scales them by its Instances, which stand for
// usualRegistry.
var registrySizes = []int{300, 500, 1000, 1500, usualRegistry, 5000}

const usualRegistry = 2000

// registryTargets has none for the time of a renewal, which waits for its batch.
var registryTargets = []report.Target{times(report.CPUPerSecond, 0.5), never(report.Lost, 0)}

// serviceRegistry plays instances of services. Each instance has a connection, a key with a lease,
// and a watch of another service.
type serviceRegistry struct {
	loop    *openLoop
	clients []*clientv3.Client
	leases  []atomic.Int64 // 0 while the instance is not registered
}

func registryLoad(instances int) pacedLoad {
	return func(ctx context.Context, l *openLoop) error {
		r := &serviceRegistry{loop: l, clients: make([]*clientv3.Client, instances),
			leases: make([]atomic.Int64, instances)}
		// Real instances start at different moments, so their renewals do not arrive together.
		begin := time.Now()
		gap := min(renewalPeriod, l.subject.plan.Paced) / time.Duration(instances)
		if err := inWorkers(instances, 4*loaders, func(i int) error {
			time.Sleep(time.Until(begin.Add(time.Duration(i) * gap)))
			return r.start(ctx, i)
		}); err != nil {
			return err
		}
		if err := inWorkers(instances, loaders, func(i int) error {
			return l.watch(ctx, r.clients[i], r.service(i+1))
		}); err != nil {
			return err
		}

		step := stride(instances)
		l.every(float64(instances)/instanceLifetime, func(n int) error {
			return r.restart(ctx, n*step%instances)
		})
		l.every(float64(instances)/instanceListsEvery, func(n int) error {
			return l.get(ctx, r.clients[n*step%instances], r.service(n), clientv3.WithPrefix())
		})
		return nil
	}
}

func (r *serviceRegistry) service(instance int) string {
	return fmt.Sprintf("/services/%04d/", instance%max(1, len(r.clients)/instancesPerService))
}

func (r *serviceRegistry) start(ctx context.Context, i int) (err error) {
	r.clients[i], err = r.loop.connect(i, grpc.WithChainStreamInterceptor(r.timeRenewals))
	if err != nil {
		return err
	}
	return r.register(ctx, i)
}

func (r *serviceRegistry) register(ctx context.Context, i int) error {
	c := r.clients[i]
	lease, err := r.loop.grant(ctx, c, instanceTTL)
	if err != nil {
		return err
	}
	if err := r.loop.put(ctx, c, fmt.Sprint(r.service(i), i), halfRandom(instanceSize, i),
		clientv3.WithLease(lease)); err != nil {
		return err
	}
	renewed, err := c.KeepAlive(ctx, lease)
	if err != nil {
		return r.loop.countFailure(err)
	}
	r.leases[i].Store(int64(lease))
	go func() {
		for range renewed {
		}
		if r.leases[i].Load() == int64(lease) {
			r.loop.lost.Add(1)
		}
	}()
	return nil
}

// restart revokes the lease of an instance, and registers the instance again.
func (r *serviceRegistry) restart(ctx context.Context, i int) error {
	lease := clientv3.LeaseID(r.leases[i].Swap(0))
	if lease == 0 { // an earlier restart has not ended
		return nil
	}
	if err := r.loop.call(ctx, func(ctx context.Context) error {
		_, err := r.clients[i].Revoke(ctx, lease)
		return err
	}); err != nil {
		return err
	}
	if err := r.loop.pause(200 * time.Millisecond); err != nil {
		return err
	}
	return r.register(ctx, i)
}

// timeRenewals intercepts streams, because etcd's client does not tell when it sends a renewal.
func (r *serviceRegistry) timeRenewals(ctx context.Context, desc *grpc.StreamDesc,
	c *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, c, method, options...)
	if err != nil || method != pb.Lease_LeaseKeepAlive_FullMethodName {
		return stream, err
	}
	return &renewalStream{ClientStream: stream, loop: r.loop}, nil
}

// renewalStream measures the time from the oldest open renewal to the next response. Like a call,
// a renewal counts if it begins during the measurement.
type renewalStream struct {
	grpc.ClientStream
	loop *openLoop
	open atomic.Pointer[openRenewal]
}

type openRenewal struct {
	sent   time.Time
	counts bool
}

func (s *renewalStream) SendMsg(m any) error {
	r := &openRenewal{sent: time.Now(), counts: s.loop.measuring.Load()}
	if s.open.CompareAndSwap(nil, r) && r.counts {
		s.loop.renewing.Add(1)
	}
	err := s.ClientStream.SendMsg(m)
	if err != nil {
		s.endRenewal(err)
	}
	return err
}

func (s *renewalStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	s.endRenewal(err)
	return err
}

func (s *renewalStream) endRenewal(err error) {
	r := s.open.Swap(nil)
	if r == nil {
		return
	}
	_ = s.loop.countFailure(err)
	if r.counts {
		s.loop.renewals.add(time.Since(r.sent))
		s.loop.renewing.Add(-1)
	}
}
