package v3

import (
	"context"
	"math"
	"time"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// etcd's client never repeats a RangeStream. But gRPC repeats each call once if the server resets
// its stream with REFUSED_STREAM. That one attempt must not come back by chance, so the member also
// keeps the client away. A client that has no other endpoint comes back after that, and stays.

// forgetResets covers the time for which a client is kept away, and its new connection.
const forgetResets = 3 * stayAway

// lastAttempt is the part of a deadline that a waiting call keeps for its second attempt.
const lastAttempt = time.Second

// redirectOf returns how a sick member sends a call of a method away. cairn's client repeats a
// response in parts as often as any other read, and says so.
func redirectOf(ctx context.Context, m methods.Method) methods.Redirect {
	if m.Redirect == methods.Resets && len(rpc.Metadata(ctx, wire.RepeatsPartsKey)) > 0 {
		return methods.OneStep
	}
	return m.Redirect
}

// handleOrReset is handleOrRedirect for other clients. Each refusal comes before the first part.
func (g *interceptor) handleOrReset(ctx context.Context, c *unaryCall,
	handler grpc.UnaryHandler) (any, error) {
	// A proxy would make an error of the reset.
	if !retries(c.ctx) || viaHTTPProxy(c.ctx) || connectionOf(c.ctx) == nil {
		return g.handle(ctx, c, handler)
	}
	key := keyOf(ctx, c.info.FullMethod, c.req)
	if g.wasReset(ctx, key) {
		resp, err := g.handle(ctx, c, handler)
		// Without a deadline, this may be another call with the same request, which still has its
		// second attempt.
		partsIn(ctx).reset = key.deadline == 0 && err == wire.ErrTimeout
		return resp, err
	}

	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline || time.Until(deadline) <= lastAttempt {
		deadline = time.Time{} // there is no time for another attempt, or this is that attempt
	}
	for waited := false; ; waited = true {
		h, changed := g.cfg.Health.Health()
		if h.Stage == wire.StageRecovering {
			return g.handle(ctx, c, handler) // the member serves, so the attempt is saved
		}
		resp, err := g.tryWhileSick(wire.WithCaller(ctx, wire.CallerRetries), c, handler, h)
		if !wire.IsRefusal(err) {
			return resp, err
		}
		// An election must not cost the second attempt: the next member might refuse it, too.
		starts := g.trafficFacts().Obstacle() != ""
		leaves := starts || (h.Stage >= wire.StageLasting && h.Redirects())
		if !leaves {
			if !await(ctx, changed, g.RequestTimeout()) {
				return g.handle(ctx, c, handler)
			}
			continue
		}

		g.keepAway(ctx)
		var hold time.Duration
		if !starts && h.Cause == wire.CauseNoQuorum && !needsLeader(ctx) {
			hold = g.holdBeforeReset(deadline)
		}
		if hold <= 0 {
			if waited {
				drainSuccessors(ctx)
			}
			g.noteReset(ctx, key)
			partsIn(ctx).reset = true
			return nil, err
		}
		await(ctx, changed, hold)
		if ctx.Err() != nil {
			return g.handle(ctx, c, handler)
		}
	}
}

// drainSuccessors ends the connection that the client may have opened while its call has waited.
// The second attempt would come back on it, unless the client learns of that before the reset.
// Another call may have drained it just now, so there is always one pause.
func drainSuccessors(ctx context.Context) {
	call := rpc.CallOf(ctx)
	if call == nil {
		return
	}
	call.DrainSuccessors(goClientKey)
	for again := true; again && ctx.Err() == nil; again = call.DrainSuccessors(goClientKey) {
		time.Sleep(progressWithin)
	}
}

// holdBeforeReset returns how long a call still waits for a quorum. A member that hears no other
// one cannot know whether they are better off. If they are not, the second attempt is reset, too,
// and the call fails in an outage that it could outwait. So calls wait until the outage has lasted
// for a request timeout. Only a deadline ends that sooner, if it is not zero.
func (g *interceptor) holdBeforeReset(deadline time.Time) time.Duration {
	hold := g.RequestTimeout()
	if age := g.movable.sickFor(); age != math.MaxInt64 { // otherwise it has only just begun
		hold -= age
	}
	if !deadline.IsZero() {
		hold = min(hold, time.Until(deadline)-lastAttempt)
	}
	return hold
}

// awaitLogin waits for a login that this member has not applied, and returns a refusal if the
// member falls sick meanwhile. Otherwise the token would count as invalid. After that error, etcd's
// client logs in again for a Range, but not for a stream.
func (g *interceptor) awaitLogin(ctx context.Context) error {
	if CallerOf(ctx) != wire.CallerRetries || !g.missesLogin(ctx) {
		return nil
	}
	if err := g.Read(ctx); wire.IsRefusal(err) {
		return err
	}
	return nil
}

// noteReset remembers a call, and the connection that it has to leave.
func (g *interceptor) noteReset(ctx context.Context, key callKey) {
	g.resets.set(key, 1)
	key.connection = connectionOf(ctx)
	g.resets.set(key, 1)
}

// wasReset reports whether a call is probably the second attempt of one that this member has reset.
// That attempt comes on another connection. The delays of the network can move its deadline into a
// neighbouring interval.
func (g *interceptor) wasReset(ctx context.Context, key callKey) bool {
	for _, shift := range []int64{0, -1, 1} {
		anywhere := key
		anywhere.deadline += shift
		here := anywhere
		here.connection = connectionOf(ctx)
		if g.resets.get(anywhere).count > 0 && g.resets.get(here).count == 0 {
			return true
		}
	}
	return false
}
