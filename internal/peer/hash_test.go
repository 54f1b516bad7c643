package peer

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// slowHasher needs a second for a hash.
type slowHasher struct {
	Member
	ended chan error
}

func (s slowHasher) HashKV(
	ctx context.Context, _ int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
	s.ended <- ctx.Err()
	return &pb.HashKVResponse{CompactRevision: *compacted}, ctx.Err()
}

func TestOnlyTheCallerLimitsAHash(t *testing.T) {
	const timeout = 500 * time.Millisecond
	m, ended := newTestMember(t, 1, nil), make(chan error, 2)
	m.t.Stop()
	m.start(func(c *Config) { c.Member, c.ReadTimeout = slowHasher{c.Member, ended}, timeout })
	c := NewClient(nil, nil, timeout)
	defer c.Close()
	h, err := c.HashKV(t.Context(), m.url, testCluster, 5, new(int64(-1)))
	require.NoError(t, err)
	require.NoError(t, <-ended)
	require.EqualValues(t, -1, h.CompactRevision)

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	_, err = c.HashKV(ctx, m.url, testCluster, 5, new(int64(-1)))
	require.Error(t, err)
	require.Error(t, <-ended, "the member stops, too")
}

func TestNoLongWaitForAMemberThatHangs(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c := NewClient(nil, nil, 50*time.Millisecond)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_, err = c.HashKV(ctx, "http://"+l.Addr().String(), testCluster, 5, nil)
	require.Error(t, err)
	require.NoError(t, ctx.Err())
}
