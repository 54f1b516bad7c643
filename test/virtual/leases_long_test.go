//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/virtual"
)

// holdLease grants a lease, and renews it until ctx ends. It returns an error if the client
// gives the lease up before.
func holdLease(ctx context.Context, k *clientv3.Client, ttl int64) error {
	lease, err := k.Grant(ctx, ttl)
	if err != nil {
		return err
	}
	responses, err := k.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	for range responses {
	}
	if ctx.Err() == nil {
		return fmt.Errorf("lease %x is lost", lease.ID)
	}
	return nil
}

// Ten clients hold a lease from before the fault, and each gets a second one meanwhile.
func TestShortLeasesSurviveSlowDisksOnAllMembers(t *testing.T) {
	for _, writers := range []int{0, 6} {
		t.Run(fmt.Sprint(writers, " writers"), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{})
				ctx, cancel := context.WithCancel(t.Context())
				var running sync.WaitGroup
				var lost atomic.Int32
				for i := range 10 {
					k := c.Etcd(c.URLs()...)
					for _, after := range []int{0, 12 + 9*i} {
						running.Go(func() {
							time.Sleep(time.Duration(after) * time.Second)
							if !assert.NoError(t, holdLease(ctx, k, 5), "from %d s on", after) {
								lost.Add(1)
							}
						})
					}
				}
				for i := range writers {
					k := c.Etcd(c.Members[i%3].URL())
					pause := time.Duration(100+70*i) * time.Millisecond
					running.Go(func() {
						for ; ctx.Err() == nil; time.Sleep(pause) {
							_, _ = k.Put(ctx, "key", "value") // it only keeps the disks busy
						}
					})
				}
				time.Sleep(10 * time.Second)
				for _, m := range c.Members {
					m.SlowDisk(1200 * time.Millisecond)
				}
				time.Sleep(2 * time.Minute)
				c.Repair()
				time.Sleep(10 * time.Second)
				cancel()
				running.Wait()
				require.Zero(t, lost.Load(), "of 20 leases")
			})
		})
	}
}
