package v3

import (
	"context"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

// isListing reports whether a handler may build a large response without a reservation.
func isListing(method string, req any) bool {
	switch q := req.(type) {
	case *raw:
		return method == access.LeaderMethod || method == access.ListLimitsMethod
	case *pb.LeaseTimeToLiveRequest:
		return q.Keys
	case *pb.LeaseLeasesRequest, *pb.AuthUserListRequest, *pb.AuthUserGetRequest,
		*pb.AuthRoleListRequest, *pb.AuthRoleGetRequest:
		return true
	case *inspectpb.GroupsRequest, *inspectpb.ChangesRequest:
		return true
	case *inspectpb.ClusterRequest: // its callers share one report
		return false
	}
	return strings.HasPrefix(method[1:], inspectpb.Inspect_ServiceDesc.ServiceName)
}

// list runs the handler of a listing. Only a few run at once, and each keeps its place until its
// response has a reservation.
func (g *interceptor) list(ctx context.Context, req any, handler grpc.UnaryHandler) (any, error) {
	select {
	case g.listings <- struct{}{}:
		defer func() { <-g.listings }()
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	resp, err := handler(ctx, req)
	if m, ok := resp.(proto.Message); ok && err == nil && int64(proto.Size(m)) > smallListing {
		resp, err = encoded(m, nil)
	}
	f, ok := resp.(*wire.Frame)
	if err != nil || !ok {
		return resp, err
	}
	reserved, err := g.reserve(ctx, listingFactor*int64(f.Size))
	return withReservation(f, reserved), err
}

const (
	smallListing = 64 << 10
	// A listing counts for listingFactor times its size, because its elements may be very short.
	listingFactor = 2
)
