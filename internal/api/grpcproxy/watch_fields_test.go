package grpcproxy

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/requestfields"
	"github.com/cairn-kv/cairn/test/testtime"
)

// recordingMember confirms each watch, after it has noted the request.
type recordingMember struct {
	pb.UnimplementedWatchServer
	requests chan *pb.WatchCreateRequest
}

func (m *recordingMember) Watch(st pb.Watch_WatchServer) error {
	for {
		q, err := st.Recv()
		if err != nil {
			return err
		}
		create := q.GetCreateRequest()
		if create == nil {
			continue
		}
		m.requests <- create
		err = st.Send(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 100},
			WatchId: create.WatchId, Created: true})
		if err != nil {
			return err
		}
	}
}

func TestTheProxyPassesOnEachFieldOfAWatchRequest(t *testing.T) {
	member, server := &recordingMember{requests: make(chan *pb.WatchCreateRequest, 1)},
		grpc.NewServer()
	pb.RegisterWatchServer(server, member)
	p, conn := start(t, Config{})
	require.NoError(t, p.SetEndpoints(listen(t, server)))
	create := func(q *pb.WatchCreateRequest) (passedOn *pb.WatchCreateRequest) {
		st, err := pb.NewWatchClient(conn).Watch(testtime.Context(t))
		require.NoError(t, err)
		require.NoError(t, st.Send(&pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}))
		created, err := st.Recv()
		require.NoError(t, err)
		require.Equal(t, q.WatchId, created.WatchId)
		select {
		case passedOn = <-member.requests:
			passedOn.WatchId = 0 // the proxy has its own IDs
		default:
		}
		return passedOn
	}

	// The earlier watches stay open, so a watch that shares one of them reaches no member.
	base := &pb.WatchCreateRequest{Key: []byte("a")}
	require.True(t, proto.Equal(base, create(base)))
	for field, request := range requestfields.Variants(t, base) {
		passedOn := create(request)
		if field.Name() == "watch_id" {
			continue // it belongs to the stream of the client
		}
		require.True(t, proto.Equal(request, passedOn), "%s is dropped: the member gets %v for %v",
			field.Name(), passedOn, request)
	}
}
