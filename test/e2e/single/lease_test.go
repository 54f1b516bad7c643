//go:build e2e && linux

package single

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestLeases(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), testtime.Context(t)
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
