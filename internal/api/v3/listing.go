package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// isListing reports whether a handler may build a large response without a reservation.
func isListing(m methods.Method, req any) bool {
	if q, ok := req.(*pb.LeaseTimeToLiveRequest); ok && !q.Keys {
		return false
	}
	return m.Shape == methods.Listing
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
