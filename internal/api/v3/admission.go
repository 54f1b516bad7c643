package v3

import (
	"context"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// The checks of the interceptor, in the order in which it makes them.

const (
	// The memory of requests of up to maxUnestimated bytes is not estimated.
	maxUnestimated = 4 << 10
	// Requests that take up to maxUncounted bytes take no part of the memory that requests share.
	maxUncounted = memory.SmallRequest
	// A decoded request takes decodedFactor times its size, with its command for the log.
	decodedFactor = 3
)

// requestSize returns the size of a request as it came.
func requestSize(req any) int {
	switch r := req.(type) {
	case *raw:
		return len(r.b)
	case proto.Message:
		return proto.Size(r)
	}
	return 0
}

// takeToWait counts a large request whose call may last for days. It must not take the memory that
// requests share.
func (g *interceptor) takeToWait(n int64) (release func(), err error) {
	pool := &g.cfg.Pools.Waiting
	if !pool.TryAdd(n, pool.Size) {
		return nil, wire.OverloadLockMemory
	}
	return func() { pool.Add(-n) }, nil
}

// takeMemory waits for the memory that a large request needs, and returns the function that
// releases it. The function is nil if the request needs no part of the shared memory.
func (g *interceptor) takeMemory(ctx context.Context, method string, req any) (release func(),
	err error) {
	n := int64(requestSize(req))
	if r, ok := req.(*raw); !ok {
		n *= decodedFactor
	} else if method == pb.KV_Txn_FullMethodName {
		n += wire.TxnBytes(r.b, g.cfg.MaxTxnOps)
	}
	switch {
	case n <= maxUncounted:
		return nil, nil
	case g.View().Auth.Enabled && g.checkCaller(ctx, g.cfg.Metrics.method(method), req) != nil:
		return nil, nil // begin refuses the call, without a wait for memory
	case methods.Of(method).Shape == methods.Waits:
		return g.takeToWait(n)
	}
	if _, gateway := access.Source(ctx); gateway {
		// The gateway has taken memory for the request with its HTTP body. If the call took memory
		// again, such calls would wait for each other.
		return nil, nil
	}
	release, err = g.cfg.Pools.Requests.Take(ctx, n)
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	return release, nil
}

// admit checks whether this member serves the method now.
func (g *interceptor) admit(ctx context.Context, method string, m *methodMetrics) error {
	if !m.row.Known() {
		return status.Error(codes.Unimplemented, "cairn: the table of methods lacks this method")
	}
	err := g.admitTraffic(ctx, m.row)
	if err != nil {
		return err
	}

	v, verdict := g.View(), g.cfg.Health.Verdict()
	corrupt := v.Corrupt(g.MemberID()) || verdict.Quarantined || verdict.Unconfirmed
	if corrupt && !m.row.ServedBy.Has(methods.Corrupt) {
		return wire.ErrCorrupt
	}
	version := "unknown"
	if vs := rpc.Metadata(ctx, wire.ClientVersionKey); len(vs) > 0 {
		version = vs[0]
		if !utf8.ValidString(version) {
			return wire.ErrInvalidClientAPIVersion
		}
	}
	g.cfg.Metrics.client(m.unary, version).Inc()
	if access.NeedsLeader(ctx) && g.lacksLeader(ctx, method) {
		return wire.ErrNoLeader
	}
	return nil
}

// checkCaller returns an error if the caller does not have the permission that the table of
// endpoints names for the method.
func (g *interceptor) checkCaller(ctx context.Context, m *methodMetrics, req any) error {
	permission := m.row.Permission
	switch q := req.(type) {
	case *raw:
		if len(q.b) > maxUncounted && permission == access.Keys {
			permission = access.AnyUser // before the handler decodes the request to find its keys
		}
	case *pb.AlarmRequest:
		if q.Action == pb.AlarmRequest_GET {
			permission = access.Methods[access.ListAlarms].Permission
		}
	case interface{ GetPeerURLs() []string }: // as in etcd, malformed requests are rejected first
		if !validPeerURLs(q.GetPeerURLs()) {
			return wire.ErrMemberBadURLs
		}
	}
	return g.access.Check(ctx, permission)
}
