package process

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// LongTimeouts is a flag that makes the timeouts of elections (50 s), of requests and of a stop
// (105 s) longer than Patience. So a test fails if the member waits for one of them.
const LongTimeouts = "--election-timeout=50000"

// UseLongTimeouts restarts one member after the other with LongTimeouts. A new cluster cannot have
// that flag, because its first election waits for the timeout.
func (g *Group) UseLongTimeouts() {
	g.T.Helper()
	leader := g.Leader()
	for _, m := range append(g.Others(leader), leader) {
		m.Stop()
		m.Flags = append(slices.Clone(m.Flags), LongTimeouts)
		m.Start()
		_, err := m.Connect().Get(testtime.Context(g.T), "any") // it has caught up
		require.NoError(g.T, err)
	}
}

// AwaitMore waits until a counter has grown by n.
func AwaitMore(t testing.TB, what string, counter func() int64, n int64) {
	t.Helper()
	goal := counter() + n
	testtime.Until(t, fmt.Sprint(n, " more ", what), func() bool { return counter() >= goal })
}

// PutExpiring puts a key with a new lease, and returns the revision. It tries again if the lease
// ends before the put.
func PutExpiring(t testing.TB, c *clientv3.Client, key string, ttl int64) int64 {
	t.Helper()
	for ctx := testtime.Context(t); ; {
		lease, err := c.Grant(ctx, ttl)
		require.NoError(t, err)
		put, err := c.Put(ctx, key, "v", clientv3.WithLease(lease.ID))
		if !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			require.NoError(t, err)
			return put.Header.Revision
		}
	}
}

// RequireTTL checks the seconds that are left of ttl seconds, which began after since.
func RequireTTL(t testing.TB, ttl int64, since time.Time, left int64) {
	t.Helper()
	require.LessOrEqual(t, left, ttl)
	require.GreaterOrEqual(t, left, ttl-int64(time.Since(since)/time.Second)-1)
}
