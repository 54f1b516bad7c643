package v3

import (
	"context"
	"hash/maphash"
	"maps"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// A sick member refuses single calls, and keeps its port open. A client with other endpoints
// retries there. A client without one comes back, and then gets the usual response of this member.
// See docs/decisions/0037.

// Health tells whether the member can serve its clients.
type Health interface {
	// Health also returns a channel that is closed at the next change.
	Health() (_ wire.Health, changed <-chan struct{})
	// Verdict is Health, but it does not depend on --redirect-clients.
	Verdict() wire.Verdict
	DiskFull() bool
}

const (
	// etcd's Go client makes clientAttempts attempts. With one endpoint, it pauses for more than
	// clientPause between them.
	clientAttempts = 100
	clientPause    = 20 * time.Millisecond
	// After reconnectAfter refusals of a call, its client is asked to reconnect: a load balancer
	// may then choose another member. After stayAfter refusals, the call is not refused any more.
	reconnectAfter = 3
	stayAfter      = 12
	// A load balancer may choose the same member again. See askToReconnect.
	moreReconnects   = 2
	forgetReconnects = 30 * time.Second
	// A call that comes back later than forgetCall is a new one.
	forgetCall = 200 * time.Millisecond
	// A deadline tells calls apart, so a call that has one is remembered for longer. Its client may
	// try several other sick members in between, and would use up its attempts if all forgot it.
	forgetDeadline = time.Second
	// The attempts of a call have the same deadline, but for the delays of the network.
	deadlinePrecision = 100 * time.Millisecond
	// maxRefusals bounds the refusals that a member remembers.
	maxRefusals = 1 << 14
)

// CallerOf returns what a sick member may expect of the client of a call.
func CallerOf(ctx context.Context) wire.Caller {
	if c, ok := ctx.Value(wire.CallerKey{}).(wire.Caller); ok {
		return c
	}
	method, _ := grpc.Method(ctx)
	if retries(ctx) && redirectOf(ctx, methods.Of(method)) == methods.OneStep {
		return wire.CallerRetries
	}
	return wire.CallerStays
}

// goClientKey is metadata of each call of etcd's Go client, and of cairn's.
const goClientKey = "client-api-version"

// retries reports whether a call comes from etcd's Go client, or from cairn's.
func retries(ctx context.Context) bool { return len(rpc.Metadata(ctx, goClientKey)) > 0 }

// callKey is the same for all attempts of a call. They may use several connections.
type callKey struct {
	connection connection // only of a keep-alive stream, in place of all else, and in noteReset
	host       string
	method     string
	request    uint64 // a hash
	deadline   int64
}

// refusedCall tells how often a call was refused.
type refusedCall struct {
	count int
	last  time.Time
}

// next returns the count after one more refusal. A quicker call than a retry is another one, with
// the same key.
func (r refusedCall) next() int {
	if time.Since(r.last) < clientPause {
		return r.count
	}
	return r.count + 1
}

// refusedCalls remembers the calls that were refused in the last moments.
type refusedCalls struct {
	forget time.Duration

	mu    sync.Mutex
	calls map[callKey]refusedCall
	swept time.Time
}

func (r *refusedCalls) forgotten(key callKey, x refusedCall) bool {
	if key.deadline != 0 {
		return time.Since(x.last) > max(r.forget, forgetDeadline)
	}
	return time.Since(x.last) > r.forget
}

// get returns the refusals of a call. If the table is full, each call counts as just refused.
func (r *refusedCalls) get(key callKey) refusedCall {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.swept) > r.forget {
		r.swept = time.Now()
		maps.DeleteFunc(r.calls, r.forgotten)
	}
	if x := r.calls[key]; !r.forgotten(key, x) {
		return x
	}
	if len(r.calls) >= maxRefusals {
		return refusedCall{count: 1, last: time.Now()}
	}
	return refusedCall{}
}

func (r *refusedCalls) set(key callKey, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls == nil {
		r.calls = map[callKey]refusedCall{}
	}
	if _, known := r.calls[key]; known || len(r.calls) < maxRefusals {
		r.calls[key] = refusedCall{count, time.Now()}
	}
}

func (r *refusedCalls) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = nil
}

var requestSeed = maphash.MakeSeed()

func hostOf(ctx context.Context) string {
	from, _ := access.Source(ctx)
	return address.Host(from)
}

func keyOf(ctx context.Context, method string, req any) callKey {
	key := callKey{host: hostOf(ctx), method: method}
	if r, ok := req.(*raw); ok {
		key.request = maphash.Bytes(requestSeed, r.b)
	}
	if deadline, ok := ctx.Deadline(); ok {
		key.deadline = deadline.UnixNano() / int64(deadlinePrecision)
	}
	return key
}

// handleOrRedirect is handle, unless the client should ask another member.
func (g *interceptor) handleOrRedirect(ctx context.Context, c *unaryCall,
	handler grpc.UnaryHandler) (any, error) {
	how := redirectOf(c.ctx, c.m.row)
	if how == methods.Resets {
		return g.handleOrReset(ctx, c, handler)
	}
	h, changed := g.cfg.Health.Health()
	method := c.info.FullMethod
	well := h.Stage == wire.StageWell && !g.cfg.Health.DiskFull()
	redirects := how == methods.OneStep || how == methods.Upfront
	if well || !redirects || !retries(c.ctx) {
		return g.handle(ctx, c, handler)
	}
	key := keyOf(ctx, method, c.req)
	before := g.refused.get(key)
	if before.count >= stayAfter || before.count > 0 && h.Stage == wire.StageRecovering {
		g.refused.set(key, 0)
		return g.handle(wire.WithCaller(ctx, wire.CallerStays), c, handler)
	}
	count := before.next()
	resp, err := g.tryWhileSick(ctx, c, handler, h)
	if !wire.IsRefusal(err) {
		return resp, err
	}
	if count%reconnectAfter == 0 {
		g.askToReconnect(ctx)
	}
	if count == before.count {
		// Nobody knows whether this client will get to stay. So all its attempts together have to
		// last as long as one call may.
		await(ctx, changed, g.RequestTimeout()/clientAttempts)
	}
	g.refused.set(key, count)
	return nil, err
}

// tryWhileSick returns a Redirect in place of the errors that another member would not have. They
// all come before a call has any effect. The replica refuses reads and writes itself.
func (g *interceptor) tryWhileSick(ctx context.Context, c *unaryCall, handler grpc.UnaryHandler,
	h wire.Health) (any, error) {
	if !h.Redirects() {
		return g.handle(ctx, c, handler)
	}
	switch {
	case c.m.row.Redirect == methods.Upfront,
		needsLeader(c.ctx) && g.Leader() == 0,
		g.missesLogin(ctx),
		h.Cause == wire.CauseCorrupt && !c.m.row.ServedBy.Has(methods.Corrupt):
		return nil, wire.Redirect(h.Cause.Text())
	}
	resp, err := g.handle(ctx, c, handler)
	// This member may have missed a login or a grant.
	if err == wire.ErrInvalidAuthToken || err == wire.ErrPermissionDenied {
		return nil, wire.Redirect(h.Cause.Text())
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
	if code := status.Code(err); method == pb.Auth_Authenticate_FullMethodName && retries(ctx) &&
		err != wire.ErrNoLeader && (code == codes.DeadlineExceeded || code == codes.Unavailable) {
		return wire.ErrNoConnection
	}
	return err
}

// afterTimeout gives a load balancer the chance to choose another member for a client that is never
// refused.
func (g *interceptor) afterTimeout(ctx context.Context) {
	if retries(ctx) {
		return
	}
	if h, _ := g.cfg.Health.Health(); h.Sick() && h.Redirects() {
		g.askToReconnect(ctx)
	}
}

// askToReconnect lets the calls of a connection finish, while its client opens a new one. If the
// client has come back since this member fell sick, its host gets only a few more tries.
func (g *interceptor) askToReconnect(ctx context.Context) {
	call := rpc.CallOf(ctx)
	if call == nil || (!followsGoAway(ctx) && !call.IsAlone()) {
		return
	}
	if call.DrainIfOlder(min(g.RequestTimeout(), g.movable.sickFor())) {
		return
	}
	key := callKey{host: hostOf(ctx)}
	if n := g.reconnected.get(key).count; n < moreReconnects && call.DrainIfOlder(0) {
		g.reconnected.set(key, n+1)
	}
}

// followsGoAway reports whether a client has one of gRPC's own libraries, which connect again at
// once. Others, such as tonic, do so only when the connection closes. While a watch keeps it open,
// their next call fails, however much later it comes.
func followsGoAway(ctx context.Context) bool {
	agent := rpc.Metadata(ctx, "user-agent")
	return retries(ctx) || (len(agent) > 0 && strings.Contains(agent[0], "grpc-"))
}

// await waits for a change. It returns false if the time or the context ends first.
func await(ctx context.Context, changed <-chan struct{}, limit time.Duration) bool {
	select {
	case <-changed:
		return true
	case <-ctx.Done():
	case <-time.After(limit):
	}
	return false
}
