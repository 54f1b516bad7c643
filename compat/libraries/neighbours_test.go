//go:build unix

package libraries

import (
	"context"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// addNeighbours lets other instances renew their leases at each member, as in a registry. cairn
// then lets the renewals of the libraries wait for their batches.
func (s *scene) addNeighbours() {
	const neighbours, gap, ttl = 25, 140 * time.Millisecond, 10
	var running sync.WaitGroup
	ctx := s.t.Context()
	for _, m := range s.group.Members {
		c := s.connect(m)
		for i := range neighbours {
			running.Go(func() {
				leases := clientv3.NewLease(c) // it has a stream of its own
				defer func() { _ = leases.Close() }()
				// A fault may cost a neighbour its lease. It then takes a new one.
				for pause := time.Duration(i) * gap; clock.Sleep(ctx, pause) == nil; pause = gap {
					if lease, err := leases.Grant(ctx, ttl); err == nil {
						keepAlive(ctx, leases, lease.ID)
					}
				}
			})
		}
	}
	s.t.Cleanup(running.Wait)
}

func keepAlive(ctx context.Context, leases clientv3.Lease, id clientv3.LeaseID) {
	if responses, err := leases.KeepAlive(ctx, id); err == nil {
		for range responses {
		}
	}
}
