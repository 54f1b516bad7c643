package process

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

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
