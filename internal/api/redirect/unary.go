package redirect

import (
	"context"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// CallerOf returns what the replica of a sick member may expect of the client of a call.
func CallerOf(ctx context.Context) wire.Caller {
	if c, ok := ctx.Value(wire.CallerKey{}).(wire.Caller); ok {
		return c
	}
	path, _ := grpc.Method(ctx)
	c := Call{Method: methods.Of(path), From: access.ClientOf(ctx)}
	if c.From.IsGo && c.way() == methods.OneStep {
		return wire.CallerRetries
	}
	return wire.CallerStays
}

// MayRefuse reports whether Unary can do more than run the handler. It spares the calls of a
// healthy member the look at their clients.
func (r *Redirector) MayRefuse(m methods.Method) bool {
	if m.Redirect == methods.Resets {
		return true // the member may fall sick while the call waits
	}
	h, _ := r.self.Health()
	return h.Stage != wire.StageWell || r.self.DiskFull()
}

// Unary runs a call with one request, unless its client should ask another member. If reset is
// set, the stream of the call must end with REFUSED_STREAM.
func (r *Redirector) Unary(
	ctx context.Context, c Call, request []byte, handle Handler,
) (reset bool, _ error) {
	key := keyOf(ctx, c.Path, request)
	if c.way() == methods.Resets {
		return r.parts(ctx, c, key, handle)
	}

	h, changed := r.self.Health()
	before := r.refused.get(key)
	c.Refusals = before.count
	verdict := r.decide(ctx, h, c)
	switch verdict {
	case Serve:
		return false, handle(ctx)
	case Keep:
		r.refused.set(key, 0)
		return false, handle(wire.WithCaller(ctx, wire.CallerStays))
	}

	count := before.next()
	err := attempt(ctx, verdict, h, handle)
	if !wire.IsRefusal(err) {
		return false, err
	}
	if count%reconnectAfter == 0 {
		r.askToReconnect(ctx, c.From)
	}
	if count == before.count {
		// Nobody knows whether this client will get to stay. So all its attempts together have to
		// last as long as one call may.
		await(ctx, changed, r.self.RequestTimeout()/clientAttempts)
	}
	r.refused.set(key, count)
	return false, err
}

// attempt carries out Try and Refuse. Each refusal comes before the call has any effect.
func attempt(ctx context.Context, verdict Verdict, h wire.Health, handle Handler) error {
	if verdict == Refuse {
		return wire.Redirect(h.Cause.Text())
	}
	err := handle(ctx)
	// This member may have missed a login or a grant.
	if h.Redirects() && (err == wire.ErrInvalidAuthToken || err == wire.ErrPermissionDenied) {
		return wire.Redirect(h.Cause.Text())
	}
	return err
}
