package peer

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/test/testtime"
)

// slowHasher calls work for each hash, and reports whether the context has ended meanwhile.
type slowHasher struct {
	Member
	work  func(context.Context)
	ended chan error
}

func (s slowHasher) HashKV(
	ctx context.Context, _ int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	s.work(ctx)
	s.ended <- ctx.Err()
	return &pb.HashKVResponse{CompactRevision: *compacted}, ctx.Err()
}

func TestOnlyTheCallerLimitsAHash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 500 * time.Millisecond
		m, ended := newMemoryMember(t, 1, nil), make(chan error, 2)
		restart := func(timeout time.Duration, work func(context.Context)) *Client {
			m.t.Stop()
			m.start(func(c *Config) {
				c.Member, c.ReadTimeout = slowHasher{c.Member, work, ended}, timeout
			})
			c := NewClient(nil, nil, timeout)
			dialInMemory(c.transports)
			t.Cleanup(c.Close)
			return c
		}
		c := restart(timeout, func(ctx context.Context) { _ = clock.Sleep(ctx, 2*timeout) })
		h, err := c.HashKV(t.Context(), m.url, testCluster, 5, new(int64(-1)))
		require.NoError(t, err)
		require.NoError(t, <-ended)
		require.EqualValues(t, -1, h.CompactRevision)

		// The caller gives up only when the hash has begun. No timeout can end it instead.
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c = restart(time.Minute, func(own context.Context) {
			cancel()
			_ = clock.Sleep(own, 10*time.Second)
		})
		_, err = c.HashKV(ctx, m.url, testCluster, 5, new(int64(-1)))
		require.ErrorIs(t, err, context.Canceled)
		require.Error(t, <-ended, "the member stops, too")
	})
}

func TestNoLongWaitForAMemberThatHangs(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c := NewClient(nil, nil, 50*time.Millisecond)
	defer c.Close()
	ctx := testtime.Context(t)
	_, err = c.HashKV(ctx, "http://"+l.Addr().String(), testCluster, 5, nil)
	require.Error(t, err)
	require.NoError(t, ctx.Err())
}
