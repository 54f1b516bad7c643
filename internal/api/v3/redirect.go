package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/wire"
)

// This file gives package redirect the member and its calls.

// redirectSelf implements redirect.Self.
type redirectSelf struct{ *interceptor }

func (s redirectSelf) Health() (wire.Health, <-chan struct{}) { return s.cfg.Health.Health() }

func (s redirectSelf) DiskFull() bool { return s.cfg.Health.DiskFull() }

func (s redirectSelf) HasLeader() bool { return s.Leader() != 0 }

func (s redirectSelf) LeaderIsOverdue() bool { return s.leaderIsOverdue() }

func (s redirectSelf) Starts() bool { return s.trafficFacts().Obstacle() != "" }

func (s redirectSelf) MissesLogin(ctx context.Context) bool { return s.missesLogin(ctx) }

// describeCall fills the one value that tells who the client of a call is.
func describeCall(ctx context.Context, path string, m *methodMetrics) redirect.Call {
	return redirect.Call{Path: path, Method: m.row, From: access.ClientOf(ctx)}
}

// handleOrRedirect is handle, unless the client should ask another member.
func (g *interceptor) handleOrRedirect(ctx context.Context, c *unaryCall,
	handler grpc.UnaryHandler) (resp any, _ error) {
	if !g.redirects.MayRefuse(c.m.row) {
		return g.handle(ctx, c, handler)
	}
	var request []byte
	if r, ok := c.req.(*raw); ok {
		request = r.b
	}
	reset, err := g.redirects.Unary(ctx, describeCall(c.ctx, c.info.FullMethod, c.m), request,
		func(ctx context.Context) (err error) {
			resp, err = g.handle(ctx, c, handler)
			return err
		})
	if reset {
		partsIn(ctx).reset = true
	}
	if wire.IsRefusal(err) {
		return nil, err
	}
	return resp, err
}

// missesLogin reports whether the token of a call is of a login that this member has not applied.
// The call would wait for that in vain, for longer than etcd's client waits for a first renewal.
func (g *interceptor) missesLogin(ctx context.Context) bool {
	return g.View().Auth.Enabled && g.access.AwaitsLogin(ctx)
}

// loginError replaces the errors of a login that would end the watches of a Go client. A login can
// time out on any member, also on one that is only slow.
func loginError(ctx context.Context, method string, err error) error {
	if code := status.Code(err); method == pb.Auth_Authenticate_FullMethodName &&
		err != wire.ErrNoLeader && (code == codes.DeadlineExceeded || code == codes.Unavailable) &&
		access.ClientOf(ctx).IsGo {
		return wire.ErrNoConnection
	}
	return err
}

// awaitLogin waits for a login that this member has not applied, and returns a refusal if the
// member falls sick meanwhile. Otherwise the token would count as invalid. After that error, etcd's
// client logs in again for a Range, but not for a stream.
func (g *interceptor) awaitLogin(ctx context.Context) error {
	if redirect.CallerOf(ctx) != wire.CallerRetries || !g.missesLogin(ctx) {
		return nil
	}
	if err := g.Read(ctx); wire.IsRefusal(err) {
		return err
	}
	return nil
}

// runMovable is runEndable for a stream that a sick member may end.
func (g *interceptor) runMovable(ctx context.Context, c redirect.Call, run redirect.Handler) error {
	return g.redirects.RunStream(ctx, c, func(ctx context.Context) error {
		return g.runEndable(ctx, c.From.NeedsLeader, run)
	})
}
