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
)

// slowLink reads about 3 MB/s, and counts the bytes.
type slowLink struct {
	net.Conn
	read *atomic.Int64
}

func (l slowLink) Read(p []byte) (int, error) {
	time.Sleep(10 * time.Millisecond)
	n, err := l.Conn.Read(p[:min(len(p), 32<<10)])
	l.read.Add(int64(n))
	return n, err
}

// Without TCP_NOTSENT_LOWAT, a short answer waits behind megabytes in the kernel.
func TestShortAnswerPassesALongOne(t *testing.T) {
	f := newRangeFixture(t)
	var read atomic.Int64
	slow, err := grpc.NewClient(f.client.Target(),
		grpc.WithStaticStreamWindowSize(1<<30), grpc.WithStaticConnWindowSize(1<<30),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				return nil, err
			}
			return slowLink{c, &read}, c.(*net.TCPConn).SetReadBuffer(64 << 10)
		}))
	require.NoError(t, err)
	require.NoError(t, f.client.Close())
	f.client = slow
	f.begun(f.ask(t.Context()))
	f.eventually(func() bool { return read.Load() > 512<<10 })
	before := read.Load()
	_, err = pb.NewKVClient(slow).Range(t.Context(), &pb.RangeRequest{Key: []byte("a1")})
	require.NoError(t, err)
	ahead := read.Load() - before
	t.Logf("%d KiB came before the short answer", ahead>>10)
	require.Less(t, ahead, int64(1500<<10))
}
