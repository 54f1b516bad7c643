package grpcproxy

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/testtime"
)

// laggingMember answers serializable reads with an old revision.
type laggingMember struct {
	pb.UnimplementedKVServer
	seen metadata.MD
}

func (m *laggingMember) Range(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	m.seen, _ = metadata.FromIncomingContext(ctx)
	rev := int64(9)
	if q.Serializable {
		rev = 5
	}
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: rev}}, nil
}

func TestReadsNeverGoBack(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		member := &laggingMember{}
		s := grpc.NewServer()
		pb.RegisterKVServer(s, member)
		p, conn := start(t, Config{Ordered: ordered})
		require.NoError(t, p.SetEndpoints(listen(t, s)))
		ctx := testtime.Context(t)
		ctx = metadata.AppendToOutgoingContext(ctx, "token", "t", "hasleader", "true")
		c := pb.NewKVClient(conn)
		read := func(serializable bool) int64 {
			r, err := c.Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: serializable})
			require.NoError(t, err)
			return r.Header.Revision
		}
		require.EqualValues(t, 5, read(true))
		require.EqualValues(t, 9, read(false))
		want := int64(5)
		if ordered {
			want = 9
		}
		require.Equal(t, want, read(true))
		require.Equal(t, []string{"t"}, member.seen["token"])
		require.Equal(t, []string{"true"}, member.seen["hasleader"])
		_, err := c.Put(ctx, &pb.PutRequest{Key: []byte("k")})
		require.Equal(t, codes.Unimplemented, status.Code(err))
		p.Shutdown(ctx)
	}
}

func TestReadOnly(t *testing.T) {
	s := grpc.NewServer()
	pb.RegisterKVServer(s, &laggingMember{})
	p, conn := start(t, Config{ReadOnly: true})
	require.NoError(t, p.SetEndpoints(listen(t, s)))
	ctx := testtime.Context(t)
	defer p.Shutdown(ctx)
	_, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
	require.NoError(t, err)
	_, err = pb.NewKVClient(conn).Txn(ctx, &pb.TxnRequest{})
	require.Equal(t, codes.PermissionDenied, status.Code(err))
	_, err = pb.NewAuthClient(conn).UserAdd(ctx, &pb.AuthUserAddRequest{})
	require.Equal(t, codes.PermissionDenied, status.Code(err))
}
