package redirect

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// etcd's client never repeats a RangeStream. But gRPC repeats each call once if the server resets
// its stream with REFUSED_STREAM. That one attempt must not come back by chance, so the member also
// keeps the client away. A client that has no other endpoint comes back after that, and stays.

// forgetResets covers the time for which a client is kept away, and its new connection.
const forgetResets = 3 * stayAway

// lastAttempt is the part of a deadline that a waiting call keeps for its second attempt.
const lastAttempt = time.Second

// parts is Unary for such a call. Each refusal comes before the first part.
func (r *Redirector) parts(
	ctx context.Context, c Call, key callKey, handle Handler,
) (reset bool, _ error) {
	if r.wasReset(ctx, key) {
		c.Refusals = 1
	}
	spare := spareTime(ctx)

	for waited := false; ; waited = true {
		h, changed := r.self.Health()
		verdict := r.decide(ctx, h, c)
		switch verdict {
		case Serve:
			return false, handle(ctx)
		case Keep:
			err := handle(ctx)
			// Without a deadline, this may be another call with the same request, which still has
			// its second attempt.
			return key.deadline == 0 && err == wire.ErrTimeout, err
		}
		err := attempt(wire.WithCaller(ctx, wire.CallerRetries), verdict, h, handle)
		if !wire.IsRefusal(err) {
			return false, err
		}

		leaves, hold := decideReset(r.state(h), c.From, spare())
		if leaves {
			r.keepAway(ctx)
		}
		var again bool
		switch {
		case !leaves:
			again = await(ctx, changed, r.self.RequestTimeout())
		case hold > 0:
			await(ctx, changed, hold)
			again = ctx.Err() == nil
		default:
			r.prepareReset(ctx, key, waited)
			return true, err
		}
		if !again {
			return false, handle(ctx)
		}
	}
}

// spareTime returns a function that tells how long a call can still wait without losing its second
// attempt. A call that begins with less time has no such attempt, or is that attempt.
func spareTime(ctx context.Context) func() time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok || time.Until(deadline) <= lastAttempt {
		return func() time.Duration { return forever }
	}
	return func() time.Duration { return time.Until(deadline) - lastAttempt }
}

// prepareReset remembers a call, and the connection that it has to leave.
func (r *Redirector) prepareReset(ctx context.Context, key callKey, waited bool) {
	if waited {
		drainSuccessors(ctx)
	}
	r.resets.set(key, 1)
	key.connection = access.ConnectionOf(ctx)
	r.resets.set(key, 1)
}

// drainSuccessors ends the connection that the client may have opened while its call has waited.
// The second attempt would come back on it, unless the client learns of that before the reset.
// Another call may have drained it just now, so there is always one pause.
func drainSuccessors(ctx context.Context) {
	call := rpc.CallOf(ctx)
	if call == nil {
		return
	}
	drain := func() bool { return call.DrainSuccessors(wire.ClientVersionKey) }
	drain()
	for again := true; again && ctx.Err() == nil; again = drain() {
		time.Sleep(ProgressWithin)
	}
}

// wasReset reports whether a call is probably the second attempt of one that this member has reset.
// That attempt comes on another connection. The delays of the network can move its deadline into a
// neighbouring interval.
func (r *Redirector) wasReset(ctx context.Context, key callKey) bool {
	for _, shift := range []int64{0, -1, 1} {
		anywhere := key
		anywhere.deadline += shift
		here := anywhere
		here.connection = access.ConnectionOf(ctx)
		if r.resets.get(anywhere).count > 0 && r.resets.get(here).count == 0 {
			return true
		}
	}
	return false
}
