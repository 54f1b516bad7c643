//go:build long

package v3

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/test/testtime"
)

// slowLink reads about 3 MB/s. It pauses while its quota is used up.
type slowLink struct {
	net.Conn
	ctx   context.Context // ends a pause
	quota *atomic.Int64   // bytes that it may still read
}

func (l slowLink) Read(p []byte) (int, error) {
	for l.ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond) // real time: the speed of the link
		if quota := int(l.quota.Load()); quota > 0 {
			n, err := l.Conn.Read(p[:min(len(p), 32<<10, quota)])
			l.quota.Add(-int64(n))
			return n, err
		}
	}
	return 0, l.ctx.Err()
}

// Without TCP_NOTSENT_LOWAT, a short answer waits behind megabytes in the kernel.
func TestShortAnswerPassesALongOne(t *testing.T) {
	f := newRangeFixture(t)
	var quota atomic.Int64
	quota.Store(512 << 10)
	slow, err := grpc.NewClient(f.client.Target(),
		grpc.WithStaticStreamWindowSize(1<<30), grpc.WithStaticConnWindowSize(1<<30),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				return nil, err
			}
			return slowLink{c, t.Context(), &quota}, c.(*net.TCPConn).SetReadBuffer(64 << 10)
		}))
	require.NoError(t, err)
	require.NoError(t, f.client.Close())
	f.client = slow
	f.begun(f.ask(t.Context()))
	testtime.Until(t, "the end of the quota", func() bool { return quota.Load() == 0 })

	// The link pauses until the server has the short answer. So the time that the request takes
	// does not count.
	sent := f.sent.n.Load()
	answered := make(chan error, 1)
	go func() {
		_, err := pb.NewKVClient(slow).Range(t.Context(), &pb.RangeRequest{Key: []byte("a1")})
		answered <- err
	}()
	testtime.Until(t, "more sent bytes", func() bool { return f.sent.n.Load() > sent })
	const most = 1500 << 10
	quota.Add(most)
	select {
	case err := <-answered:
		require.NoError(t, err)
		t.Logf("%d KiB came before the short answer", (most-quota.Load())>>10)
	case <-time.After(testtime.Patience):
		t.Fatalf("no short answer within %d KiB", (most-quota.Load())>>10)
	}
}
