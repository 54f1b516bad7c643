//go:build e2e

package single

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

func TestLeases(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), within(t, patience)
	granted := time.Now()
	l, err := c.Grant(ctx, 100)
	require.NoError(t, err)
	require.EqualValues(t, 100, l.TTL)
	_, err = c.Put(ctx, "a", "1", clientv3.WithLease(l.ID))
	require.NoError(t, err)
	_, err = c.Put(ctx, "b", "1", clientv3.WithLease(l.ID))
	require.NoError(t, err)
	_, err = c.Put(ctx, "b", "2") // removes the key from the lease
	require.NoError(t, err)
	ttl, err := c.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys())
	require.NoError(t, err)
	require.EqualValues(t, 100, ttl.GrantedTTL)
	process.RequireTTL(t, 100, granted, ttl.TTL)
	require.Equal(t, [][]byte{[]byte("a")}, ttl.Keys)
	all, err := c.Leases(ctx)
	require.NoError(t, err)
	require.Equal(t, []clientv3.LeaseStatus{{ID: l.ID}}, all.Leases)
	rev, err := c.Revoke(ctx, l.ID)
	require.NoError(t, err)
	get, err := c.Get(ctx, "", clientv3.WithFromKey())
	require.NoError(t, err)
	require.Equal(t, rev.Header.Revision, get.Header.Revision)
	require.Len(t, get.Kvs, 1)
	gone, err := c.TimeToLive(ctx, l.ID)
	require.NoError(t, err)
	require.EqualValues(t, -1, gone.TTL)
	_, err = c.KeepAliveOnce(ctx, l.ID)
	require.ErrorContains(t, err, "requested lease not found")
}

// A lease ends after its TTL and never before, and its keys are deleted with it.
func TestALeaseExpires(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), within(t, patience)
	granted := time.Now()
	rev := process.PutExpiring(t, c, "k", 2)
	for resp := range c.Watch(ctx, "k", clientv3.WithRev(rev+1)) {
		require.NoError(t, resp.Err())
		require.Equal(t, clientv3.EventTypeDelete, resp.Events[0].Type)
		break
	}
	require.NoError(t, ctx.Err())
	require.GreaterOrEqual(t, time.Since(granted), 2*time.Second)
}

// A lease that is not renewed keeps its remaining time after a crash: it neither ends early nor
// gets its whole TTL again.
func TestRemainingTTLSurvivesACrash(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), within(t, patience)
	granted := time.Now()
	l, err := c.Grant(ctx, 60)
	require.NoError(t, err)
	process.PutExpiring(t, c, "k", 3)
	require.Eventually(t, func() bool {
		ttl, err := c.TimeToLive(ctx, l.ID)
		return err == nil && ttl.TTL <= 55
	}, patience, 100*time.Millisecond)
	p.Kill()
	p.Start()
	ttl, err := c.TimeToLive(ctx, l.ID)
	require.NoError(t, err)
	require.EqualValues(t, 60, ttl.GrantedTTL)
	lived := int64(time.Since(granted) / time.Second)
	require.GreaterOrEqual(t, ttl.TTL, 60-lived-1)
	require.Less(t, ttl.TTL, int64(59), "the lease got its whole TTL again")
	// The short lease ended before the crash, or ends soon after it.
	require.Eventually(t, func() bool {
		get, err := c.Get(ctx, "k")
		return err == nil && len(get.Kvs) == 0
	}, patience, 50*time.Millisecond)
}

// The client keeps a lease alive after a crash of the server.
func TestKeepAliveGoesOnAfterACrash(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), within(t, patience)
	const ttl = int64(patience / time.Second)
	granted := time.Now()
	l, err := c.Grant(ctx, ttl)
	require.NoError(t, err)
	_, err = c.Put(ctx, "k", "v", clientv3.WithLease(l.ID))
	require.NoError(t, err)
	alive, err := c.KeepAlive(ctx, l.ID)
	require.NoError(t, err)
	renewals := func(n int) {
		for range n {
			r, ok := <-alive
			require.True(t, ok, "the keep-alive ended")
			require.EqualValues(t, ttl, r.TTL)
		}
	}
	renewals(1)
	p.Kill()
	p.Start()
	renewals(1) // the client renews after a third of the TTL
	left, err := c.TimeToLive(ctx, l.ID)
	require.NoError(t, err)
	process.RequireTTL(t, ttl, granted.Add(patience/3), left.TTL)
	get, err := c.Get(ctx, "k")
	require.NoError(t, err)
	require.Len(t, get.Kvs, 1)
}
