package redirect

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// After reconnectAfter refusals of a call, its client is asked to reconnect: a load balancer
	// may then choose another member.
	reconnectAfter = 3
	// A load balancer may choose the same member again. See askToReconnect.
	moreReconnects   = 2
	forgetReconnects = 30 * time.Second
)

// AfterTimeout gives a load balancer the chance to choose another member for a client that is never
// refused.
func (r *Redirector) AfterTimeout(ctx context.Context, from wire.Client) {
	if h, _ := r.self.Health(); !from.IsGo && h.Sick() && h.Redirects() {
		r.askToReconnect(ctx, from)
	}
}

// askToReconnect lets the calls of a connection finish, while its client opens a new one. If the
// client has come back since this member fell sick, its host gets only a few more tries.
func (r *Redirector) askToReconnect(ctx context.Context, from wire.Client) {
	call := rpc.CallOf(ctx)
	if call == nil || (!from.FollowsGoAway && !call.IsAlone()) {
		return
	}
	if call.DrainIfOlder(min(r.self.RequestTimeout(), r.movable.sickFor())) {
		return
	}
	key := callKey{host: access.HostOf(ctx)}
	if n := r.reconnected.get(key).count; n < moreReconnects && call.DrainIfOlder(0) {
		r.reconnected.set(key, n+1)
	}
}

// shuffleEndpoints asks the client of a refused keep-alive stream to reconnect, unless this is its
// first refusal. etcd's client makes two attempts a second, and takes its endpoints in turn. If it
// makes other calls at a steady rate, each attempt can come here, until the lease is lost. After a
// new connection, it begins at a random endpoint, and a load balancer chooses anew.
func (r *Redirector) shuffleEndpoints(ctx context.Context) {
	call, key := rpc.CallOf(ctx), callKey{connection: access.ConnectionOf(ctx)}
	if call == nil {
		return
	}
	if r.reconnected.get(key).count > 0 || call.ConnectionAge() < r.movable.sickFor() {
		call.DrainIfOlder(forgetCall) // KeepAliveOnce comes back sooner, and needs no help
	} else {
		r.reconnected.set(key, 1)
	}
}
