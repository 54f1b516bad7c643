package measure

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

func (s *subject) puts(ctx context.Context, clients, connections int) (report.Sample, error) {
	return s.closedLoop(ctx, clients, connections,
		func(_ context.Context, i int, c *grpc.ClientConn) (call, error) {
			b, r := newPutBody("put"), newRand(i)
			return func(ctx context.Context) error {
				var n int
				return c.Invoke(ctx, methodPut, b.set(r.IntN(s.plan.Space), r), &n, raw)
			}, nil
		})
}

func putMany(ctx context.Context, s *subject) (report.Sample, error) {
	return s.puts(ctx, s.plan.Clients, s.plan.Conns)
}

func putOne(ctx context.Context, s *subject) (report.Sample, error) { return s.puts(ctx, 1, 1) }

// txns measures transactions of puts. The keys of one transaction follow each other, because they
// must differ.
func txns(ctx context.Context, s *subject) (report.Sample, error) {
	return s.txns(ctx, max(1, s.plan.Clients/10), valueSize)
}

// txns is the function txns with any number of clients, and values of size bytes.
func (s *subject) txns(ctx context.Context, clients, size int) (report.Sample, error) {
	return s.closedLoop(ctx, clients, max(1, s.plan.Conns/10),
		func(_ context.Context, i int, c *grpc.ClientConn) (call, error) {
			r := newRand(i)
			var bodies [][]byte // some for each client, because making one is slow
			for range 8 {
				first := r.IntN(s.plan.Space)
				var keys [][]byte
				for n := range s.plan.Batch {
					keys = append(keys, key("txn", first+n))
				}
				bodies = append(bodies, body(txnOf(keys, size, size, r)))
			}
			turn := 0
			return func(ctx context.Context) error {
				var n int
				turn++
				return c.Invoke(ctx, methodTxn, bodies[turn%len(bodies)], &n, raw)
			}, nil
		})
}

func (s *subject) gets(
	ctx context.Context, prefix string, keys int, serializable bool,
) (report.Sample, error) {
	return s.closedLoop(ctx, s.plan.Clients, s.plan.Conns,
		func(_ context.Context, i int, c *grpc.ClientConn) (call, error) {
			b, r := body(&pb.RangeRequest{Key: key(prefix, 0), Serializable: serializable}),
				newRand(i)
			return func(ctx context.Context) error {
				var n int
				appendKey(b[:2], prefix, r.IntN(keys))
				err := c.Invoke(ctx, methodRange, b, &n, raw)
				if err == nil && n < valueSize {
					err = fmt.Errorf("measure: %s answered %d bytes to a get", s.Program.Kind, n)
				}
				return err
			}, nil
		})
}

func linearizable(ctx context.Context, s *subject) (report.Sample, error) {
	return s.gets(ctx, pagePrefix, s.plan.Page, false)
}

func serializable(ctx context.Context, s *subject) (report.Sample, error) {
	return s.gets(ctx, pagePrefix, s.plan.Page, true)
}

// ranges decodes the responses, as a client does that uses the data.
func ranges(ctx context.Context, s *subject) (report.Sample, error) {
	from, to := under(pagePrefix)
	return s.closedLoop(ctx, 4, 2, func(_ context.Context, _ int, c *grpc.ClientConn) (call,
		error) {
		kv := pb.NewKVClient(c)
		return func(ctx context.Context) error {
			r, err := kv.Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: to})
			if err == nil && (len(r.Kvs) != s.plan.Page || r.Count != int64(s.plan.Page)) {
				err = fmt.Errorf("measure: %s answered %d of %d keys", s.Program.Kind, len(r.Kvs), r.Count)
			}
			return err
		}, nil
	})
}

// largeGets reads any key of the large store, whose values may not fit into the memory.
func largeGets(ctx context.Context, s *subject) (report.Sample, error) {
	return s.gets(ctx, loadPrefix, s.plan.Keys, false)
}
