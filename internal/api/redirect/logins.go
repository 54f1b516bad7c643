package redirect

import (
	"context"
	"net"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

// A keep-alive stream with a login leaves a sick member late, so its lease lasts for only a few
// attempts. Chance must not decide them. gRPC's round robin leaves out a member while the
// connection to it is not ready. So the member ends the connection, and delays the next one.

// stayAway covers the next attempt of etcd's client: its pause of 500 ms, and a login.
const stayAway = time.Second

// A member counts a token as tokenNew from its first sight on, and later as tokenOld.
const tokenNew, tokenOld = 1, 2

func tokenKey(ctx context.Context) callKey {
	return callKey{host: access.HostOf(ctx), request: access.TokenHash(ctx, requestSeed)}
}

// hasNewToken reports whether the client of a refused keep-alive stream has probably just logged
// in, and so has another endpoint. A client that keeps its token may have none, and a delay would
// only hold up its other calls. A token stays new for stayAway, because all logins of one user
// within a second get the same JWT.
func (r *Redirector) hasNewToken(ctx context.Context) bool {
	key := tokenKey(ctx)
	switch seen := r.tokens.get(key); {
	case seen.count == 0:
		r.tokens.set(key, tokenNew)
	case seen.count == tokenOld || time.Since(seen.last) >= stayAway:
		r.tokens.set(key, tokenOld)
		return false
	}
	return true
}

// keepAway makes the client of a refused stream open its next one on another member.
func (r *Redirector) keepAway(ctx context.Context) {
	if call := rpc.CallOf(ctx); call != nil {
		r.keptAway.set(callKey{host: access.HostOf(ctx)}, 1)
		call.DrainIfOlder(0)
	}
}

// DelayReturn delays a new connection of a host that keepAway has just sent away. The delay ends at
// once if the member keeps its clients again.
func (r *Redirector) DelayReturn(from net.Addr) {
	h, changed := r.self.Health()
	if !h.Sick() {
		return
	}
	until := r.keptAway.get(callKey{host: address.Host(from.String())}).last.Add(stayAway)
	for h.Sick() && h.Redirects() && await(context.Background(), changed, time.Until(until)) {
		h, changed = r.self.Health()
	}
}
