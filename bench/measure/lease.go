package measure

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

var bidirectional = &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}

// keepAlives measures renewals. Each client renews its own lease on an open stream, as sessions do.
func keepAlives(ctx context.Context, s *subject) (report.Sample, error) {
	return s.keepAlives(ctx, true)
}

// keepAlivesOnce measures renewals with a new stream for each one.
func keepAlivesOnce(ctx context.Context, s *subject) (report.Sample, error) {
	return s.keepAlives(ctx, false)
}

func (s *subject) keepAlives(ctx context.Context, stays bool) (report.Sample, error) {
	return s.closedLoop(ctx, s.plan.Clients, s.plan.Conns,
		func(ctx context.Context, _ int, c *grpc.ClientConn) (call, error) {
			l, err := pb.NewLeaseClient(c).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600})
			if err != nil {
				return nil, err
			}
			request := body(&pb.LeaseKeepAliveRequest{ID: l.ID})
			renew := func(st grpc.ClientStream) error {
				if err := st.SendMsg(request); err != nil {
					return err
				}
				var answer []byte
				return st.RecvMsg(&answer)
			}
			if !stays {
				return func(ctx context.Context) error {
					ctx, cancel := context.WithCancel(ctx)
					defer cancel()
					st, err := c.NewStream(ctx, bidirectional, methodKeepAlive, raw)
					if err != nil {
						return err
					}
					return renew(st)
				}, nil
			}
			// the stream ends with the context of the loop
			st, err := c.NewStream(ctx, bidirectional, methodKeepAlive, raw)
			if err != nil {
				return nil, fmt.Errorf("measure: keep-alive: %w", err)
			}
			return func(context.Context) error { return renew(st) }, nil
		})
}

// keepAlivesOfOneClient measures a client with many leases. It renews them on one stream, and does
// not wait for an answer before the next request.
func keepAlivesOfOneClient(ctx context.Context, s *subject) (report.Sample, error) {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	leases, ids := pb.NewLeaseClient(cs[0]), make([]int64, 2*s.plan.Clients)
	if err := s.times(cs, len(ids), func(_ conn, n int) error {
		l, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600})
		ids[n] = l.GetID()
		return err
	}); err != nil {
		return nil, err
	}
	sample, err := s.loop(ctx, 1, func(ctx context.Context, _ int) (call, error) {
		st, err := leases.LeaseKeepAlive(ctx)
		sent, answered := 0, 0
		return func(context.Context) error {
			for ; sent < answered+len(ids); sent++ {
				_ = st.Send(&pb.LeaseKeepAliveRequest{ID: ids[sent%len(ids)]}) // Recv has the error
			}
			a, err := st.Recv()
			if err == nil && (a.ID != ids[answered%len(ids)] || a.TTL != 3600) {
				err = fmt.Errorf("measure: wrong answer to a keep-alive: %v", a)
			}
			answered++
			return err
		}, err
	})
	return report.Sample{report.Throughput: sample[report.Throughput],
		report.CPUPerOp: sample[report.CPUPerOp]}, err
}
