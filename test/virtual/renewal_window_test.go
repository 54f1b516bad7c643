//go:build long

package virtual_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/virtual"
)

// renewers is the number of clients that a member needs, so that most renewals find others.
const renewers = 20

// longestRenewal renews a new lease at a third of its TTL, on a stream of its own.
func longestRenewal(t *testing.T, leases pb.LeaseClient, ttl int64) (longest time.Duration) {
	lease, err := leases.LeaseGrant(t.Context(), &pb.LeaseGrantRequest{TTL: ttl})
	if !assert.NoError(t, err) {
		return 0
	}
	stream, err := leases.LeaseKeepAlive(t.Context())
	if !assert.NoError(t, err) {
		return 0
	}
	for range 5 {
		began := time.Now()
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}) // Recv has the error
		response, err := stream.Recv()
		assert.NoError(t, err)
		assert.Equal(t, ttl, response.GetTTL())
		longest = max(longest, time.Since(began))
		time.Sleep(time.Until(began.Add(time.Duration(ttl) * time.Second / 3)))
	}
	return longest
}

func TestARenewalWaitsForAFortiethOfItsTTL(t *testing.T) {
	const ms = time.Millisecond
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		leases := pb.NewLeaseClient(c.Conn(c.Followers()[0].URL()))
		for ttl, window := range map[int64]time.Duration{2: 50 * ms, 6: 150 * ms, 30: 250 * ms} {
			var running sync.WaitGroup
			longest := make([]time.Duration, renewers)
			for i := range longest {
				running.Go(func() { longest[i] = longestRenewal(t, leases, ttl) })
				time.Sleep(17 * ms)
			}
			running.Wait()
			require.InDelta(t, window, slices.Max(longest), float64(17*ms), "TTL %d", ttl)
		}
	})
}

// Each client is etcd's, and gives its lease up when a response is late.
func TestNoLeaseOfARegistryEndsForItsWait(t *testing.T) {
	slowDisks := func(by time.Duration) func(*virtual.Cluster) {
		return func(c *virtual.Cluster) {
			for _, m := range c.Members {
				m.SlowDisk(by)
			}
		}
	}
	crashLeader := func(c *virtual.Cluster) {
		leader := c.Leader()
		leader.Crash()
		time.Sleep(2 * time.Second)
		leader.Start()
	}
	isolateLeader := func(c *virtual.Cluster) { c.Leader().Isolate() }
	for name, fault := range map[string]struct {
		ttls  []int64
		begin func(*virtual.Cluster)
	}{
		"the leader crashes":    {[]int64{2, 3, 4, 5, 10}, crashLeader},
		"the leader is cut off": {[]int64{4, 5, 10}, isolateLeader},
		"a sync takes 1.2 s":    {[]int64{4, 5, 10}, slowDisks(1200 * time.Millisecond)},
		"elections on slow disks": {[]int64{4, 5, 10}, func(c *virtual.Cluster) {
			slowDisks(200 * time.Millisecond)(c)
			crashLeader(c)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{})
				ctx, cancel := context.WithCancel(t.Context())
				var running sync.WaitGroup
				for i := range renewers * len(c.Members) {
					k, ttl := c.Etcd(c.URLs()...), fault.ttls[i%len(fault.ttls)]
					running.Go(func() { assert.NoError(t, holdLease(ctx, k, ttl), "TTL %d", ttl) })
					time.Sleep(59 * time.Millisecond)
				}
				for range 4 {
					time.Sleep(10 * time.Second)
					fault.begin(c)
					time.Sleep(10 * time.Second)
					c.Repair()
				}
				cancel()
				running.Wait()
			})
		})
	}
}
