package access

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// What the metadata of a call tell about its client. Members and the gRPC proxy both ask.

// retryKey is wire.RetryHeader as metadata.
var retryKey = strings.ToLower(wire.RetryHeader)

// ClientOf tells who has sent a call. It reads a dozen fields, so a healthy member asks it only
// for a stream.
func ClientOf(ctx context.Context) wire.Client {
	has := func(key string) bool { return len(rpc.Metadata(ctx, key)) > 0 }
	versions, agents := rpc.Metadata(ctx, wire.ClientVersionKey), rpc.Metadata(ctx, "user-agent")
	isOfGRPC := len(agents) > 0 && strings.Contains(agents[0], "grpc-")
	_, viaGateway := Source(ctx)
	call := rpc.CallOf(ctx)
	return wire.Client{
		IsGo:          len(versions) > 0,
		IsGo35:        slices.Contains(versions, "3.5"),
		FollowsGoAway: len(versions) > 0 || isOfGRPC,
		ViaProxy:      ViaHTTPProxy(ctx),
		ViaGateway:    viaGateway,
		HasConnection: ConnectionOf(ctx) != nil,
		HasToken:      HasToken(ctx),
		NeedsLeader:   NeedsLeader(ctx),
		AsksToLeave:   has(retryKey),
		IsEarly:       call != nil && call.IsEarly(),
		HidesProgress: has(wire.HidesProgressKey),
		RepeatsParts:  has(wire.RepeatsPartsKey),
	}
}

// NeedsLeader reports whether a call requires a leader.
func NeedsLeader(ctx context.Context) bool {
	values := rpc.Metadata(ctx, "hasleader")
	return len(values) > 0 && values[0] == "true"
}

// HostOf returns the address that a call comes from, without its port.
func HostOf(ctx context.Context) string {
	from, _ := Source(ctx)
	return address.Host(from)
}

// Connection is implemented by the address of a client.
type Connection interface {
	// Busy adds to the number of calls on the connection that have no limit in time.
	Busy(more int)
}

// ConnectionOf returns the connection of a call, or nil if it has none of its own.
func ConnectionOf(ctx context.Context) (c Connection) {
	if p, ok := peer.FromContext(ctx); ok {
		c, _ = p.Addr.(Connection)
	}
	return c
}

// ViaHTTPProxy reports whether a proxy says that it carries a call.
func ViaHTTPProxy(ctx context.Context) bool {
	return forwarded(func(name string) []string { return rpc.Metadata(ctx, name) })
}

// forwarded reports whether a request has a header of a proxy. An empty value counts, too: the
// proxy's client may have put it in front of the proxy's own.
func forwarded(values func(header string) []string) bool {
	has := func(header string) bool { return len(values(header)) > 0 }
	return has("x-forwarded-for") || has("forwarded") || has("via")
}

// HasSimpleToken reports whether a call has a token that expires when it is not used.
func HasSimpleToken(ctx context.Context) bool { return token.IsSimple(tokenOf(ctx)) }
