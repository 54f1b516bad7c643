package v3

import (
	"context"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/wire"
)

// etcd's client never repeats a RangeStream. But gRPC repeats each call once if the server resets
// its stream with REFUSED_STREAM. That one attempt must not come back by chance, so the member also
// keeps the client away. A client that has no other endpoint comes back after that, and stays.

// forgetResets covers the time for which a client is kept away, and its new connection.
const forgetResets = 3 * stayAway

// handleOrReset is handleOrRedirect for a response in parts. All refusals come before the first one.
func (g *interceptor) handleOrReset(ctx context.Context, c *unaryCall,
	handler grpc.UnaryHandler) (any, error) {
	if !retries(c.ctx) || viaHTTPProxy(c.ctx) { // a proxy would make an error of the reset
		return g.handle(ctx, c, handler)
	}
	key := keyOf(ctx, c.info.FullMethod, c.req)
	if g.wasReset(key) {
		resp, err := g.handle(ctx, c, handler)
		// Without a deadline, this may be another call with the same request, which still has its
		// second attempt.
		partsIn(ctx).reset = key.deadline == 0 && err == wire.ErrTimeout
		return resp, err
	}

	for {
		h, changed := g.cfg.Health.Health()
		if h.Stage == wire.StageRecovering {
			return g.handle(ctx, c, handler) // the member serves, so the attempt is saved
		}
		resp, err := g.tryParts(wire.WithCaller(ctx, wire.CallerRetries), c, handler, h)
		if !wire.IsRefusal(err) {
			return resp, err
		}
		// An election must not cost the second attempt: the next member might refuse it, too.
		starts := g.trafficFacts().Obstacle() != ""
		if starts || (h.Stage >= wire.StageLasting && h.Redirects()) {
			g.resets.set(key, 1)
			g.keepAway(ctx)
			partsIn(ctx).reset = true
			return nil, err
		}
		if !await(ctx, changed, g.RequestTimeout()) {
			return g.handle(ctx, c, handler)
		}
	}
}

// tryParts is tryWhileSick. But a member that falls sick while it waits for the caller's login would
// call the token invalid, and etcd's client does not log in again for a stream. A read is refused.
func (g *interceptor) tryParts(ctx context.Context, c *unaryCall, handler grpc.UnaryHandler,
	h wire.Health) (any, error) {
	if h.Stage == wire.StageWell && g.missesLogin(ctx) {
		if err := g.Read(ctx); wire.IsRefusal(err) {
			return nil, err
		}
	}
	return g.tryWhileSick(ctx, c, handler, h)
}

// wasReset reports whether a call is probably the second attempt of one that this member has reset.
// The delays of the network can move its deadline into a neighbouring interval.
func (g *interceptor) wasReset(key callKey) bool {
	for _, shift := range []int64{0, -1, 1} {
		near := key
		near.deadline += shift
		if g.resets.get(near).count > 0 {
			return true
		}
	}
	return false
}
