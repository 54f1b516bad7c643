package connections

import (
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/test/testtime"
)

// link takes a time for each byte that the client sends.
type link struct {
	net.Conn
	perByte time.Duration
}

func (l link) Write(p []byte) (int, error) {
	// real time: a slow link.
	time.Sleep(time.Duration(len(p)) * l.perByte)
	return l.Conn.Write(p)
}

// keeps checks that a client still has its first connection and its watch after some use.
func (r route) keeps(t *testing.T, perByte time.Duration, use func(*grpc.ClientConn)) {
	creds := insecure.NewCredentials()
	if r.tls != nil {
		creds = credentials.NewTLS(r.tls)
	}
	var dials atomic.Int64
	c, err := grpc.NewClient("passthrough:///"+r.addr, grpc.WithTransportCredentials(creds),
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
			dials.Add(1)
			socket, err := net.Dial("tcp", addr)
			return link{socket, perByte}, err
		}))
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	watch, err := pb.NewWatchClient(c).Watch(testtime.Context(t))
	require.NoError(t, err)
	create(t, watch)

	use(c)

	_, err = pb.NewKVClient(c).Put(testtime.Context(t), &pb.PutRequest{Key: []byte(t.Name())})
	require.NoError(t, err)
	got, err := watch.Recv()
	require.NoError(t, err)
	require.Len(t, got.Events, 1)
	require.EqualValues(t, 1, dials.Load(), "connections")
}

// create watches the key with the name of the test.
func create(t *testing.T, watch pb.Watch_WatchClient) {
	require.NoError(t, watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(t.Name())}}}))
	got, err := watch.Recv()
	require.NoError(t, err)
	require.True(t, got.Created)
}

// atOnce calls f n times at once.
func atOnce(t *testing.T, n int, f func(context.Context) error) {
	ctx, results := testtime.Context(t), make(chan error, n)
	for range n {
		go func() { results <- f(ctx) }()
	}
	for range n {
		require.NoError(t, <-results)
	}
}

func puts(t *testing.T, c *grpc.ClientConn, n, size int) {
	q := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(q.Value)
	atOnce(t, n, func(ctx context.Context) error {
		_, err := pb.NewKVClient(c).Put(ctx, q)
		return err
	})
}

// compares sends requests that are as large as those of puts, and do not wait for a disk.
func compares(t *testing.T, c *grpc.ClientConn, n, size int) {
	q := &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("none"), Target: pb.Compare_VALUE,
		TargetUnion: &pb.Compare_Value{Value: make([]byte, size)}}}}
	atOnce(t, n, func(ctx context.Context) error {
		_, err := pb.NewKVClient(c).Txn(ctx, q)
		return err
	})
}
