package measure

import (
	"context"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	loaders    = 16
	loadPrefix = "load"
	pagePrefix = "page"
)

// load puts n keys in transactions, in mixed order. Usually a store does not get its keys in order,
// which would lead to another index.
func (s *subject) load(ctx context.Context, prefix string, n int) error {
	return s.loadSized(ctx, prefix, n, valueSize)
}

// loadSized is load with values of any size.
func (s *subject) loadSized(ctx context.Context, prefix string, n, size int) error {
	return s.loadLeased(ctx, prefix, n, size, func(int) int64 { return 0 })
}

// loadLeased is loadSized with leases. lease returns the one of the i-th put, or 0.
func (s *subject) loadLeased(
	ctx context.Context, prefix string, n, size int, lease func(i int) int64,
) error {
	random := size
	if s.plan.Compressible {
		random /= 32
	}
	return s.loadValues(ctx, prefix, n, size, random, lease)
}

// loadValues is loadLeased for values that begin with some random bytes, and go on with zeros.
func (s *subject) loadValues(
	ctx context.Context, prefix string, n, size, random int, lease func(i int) int64,
) error {
	cs, err := s.dial(ctx, 4)
	if err != nil {
		return err
	}
	defer cs.close()
	step := stride(n)
	var next atomic.Int64
	return each(loaders, func(w int) error {
		kv, r := pb.NewKVClient(cs[w%len(cs)]), newRand(w)
		for {
			from := int(next.Add(int64(s.plan.Batch))) - s.plan.Batch
			if from >= n {
				return nil
			}
			var keys [][]byte
			for i := from; i < min(n, from+s.plan.Batch); i++ {
				keys = append(keys, key(prefix, i*step%n))
			}
			t := txnOf(keys, size, random, r)
			for i, op := range t.Success {
				op.GetRequestPut().Lease = lease(from + i)
			}
			if _, err := kv.Txn(ctx, t); err != nil {
				return err
			}
		}
	})
}

// stride returns a number for which i*stride%n visits all values from 0 to n-1.
func stride(n int) int {
	for k := n*618/1000 | 1; ; k += 2 {
		if divisor(n, k) == 1 {
			return k
		}
	}
}

func divisor(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
