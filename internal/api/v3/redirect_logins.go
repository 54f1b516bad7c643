package v3

import (
	"context"
	"net"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

// A keep-alive stream with a login leaves a sick member late, so its lease lasts for only a few
// attempts. Chance must not decide them. gRPC's round robin leaves out a member while the
// connection to it is not ready. So the member ends the connection, and delays the next one.

// stayAway covers the next attempt of etcd's client: its pause of 500 ms, and a login.
const stayAway = time.Second

// rememberToken notes the token of a keep-alive stream that ends, or is refused, while this member
// is sick. It reports whether the member has noted this token before.
//
// A client that comes with a new token has just logged in, so it has another endpoint. A client
// that keeps its token may have none, and a delay would only hold up its other calls.
func (g *interceptor) rememberToken(ctx context.Context) (known bool) {
	key := callKey{host: hostOf(ctx), request: access.TokenHash(ctx, requestSeed)}
	known = g.tokens.get(key).count > 0
	g.tokens.set(key, 1)
	return known
}

// keepAway makes the client of a refused stream open its next one on another member.
func (g *interceptor) keepAway(ctx context.Context) {
	if call := rpc.CallOf(ctx); call != nil {
		g.keptAway.set(callKey{host: hostOf(ctx)}, 1)
		call.DrainIfOlder(0)
	}
}

// delayReturn delays a new connection of a host that keepAway has just sent away. The delay ends at
// once if the member keeps its clients again.
func (g *interceptor) delayReturn(from net.Addr) {
	h, changed := g.cfg.Health.Health()
	if !h.Sick() {
		return
	}
	until := g.keptAway.get(callKey{host: hostIn(from.String())}).last.Add(stayAway)
	for h.Sick() && h.Redirects() && await(context.Background(), changed, time.Until(until)) {
		h, changed = g.cfg.Health.Health()
	}
}
