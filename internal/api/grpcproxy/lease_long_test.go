//go:build long

package grpcproxy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/test/testtime"
)

// These requests are more than the windows of one stream to the member take.
func TestManyRenewalsOnOneStream(t *testing.T) {
	s := grpc.NewServer(grpc.InitialWindowSize(1 << 16))
	pb.RegisterLeaseServer(s, &leaseMember{})
	defer s.Stop()
	conn, err := grpc.NewClient(listen(t, s), grpc.WithInitialWindowSize(1<<16),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	ctx := t.Context()
	shared := renewalsOver(ctx, pb.NewLeaseClient(conn), "", sharedStreams)
	answers := make(chan renewed, 100_000)
	for range 100 {
		go func() {
			for range cap(answers) / 100 {
				shared.send(ctx, &renewal{id: 1 << 60, answer: answers})
			}
		}()
	}
	for range cap(answers) {
		select {
		case a := <-answers:
			require.NoError(t, a.err)
		case <-time.After(testtime.Patience): // for each response: all together can take longer
			t.Fatal("the stream is blocked")
		}
	}
}
