package access

import (
	"context"
	"errors"
	"hash/maphash"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// State is the state of the member that is called.
type State interface {
	// View is the state after the last applied batch.
	View() *machine.View
	// Read waits until the view holds everything acknowledged before the call.
	Read(ctx context.Context) error
	// Leader is the cluster's leader, 0 if none is known.
	Leader() cluster.ID
}

// GRPC decides who calls over gRPC, what the caller may do, and how often. The JSON gateway calls
// over gRPC, too.
type GRPC struct {
	State
	Users *Users
	// Certificates reports whether a verified certificate names a user (--client-cert-auth).
	Certificates bool
	// Audited reports whether there is an audit log. Its records name the caller.
	Audited bool

	v2        v2Guard
	rechecks  rechecks
	loggedOut atomic.Pointer[auth.View] // see awaitLogouts
}

// Call is the context of one call. It remembers who calls: finding that out may mean checking a
// signature.
type Call struct {
	context.Context
	caller  atomic.Pointer[caller] // nil until the first Identify
	renewed atomic.Bool            // a new request has come since caller was found
	login   atomic.Pointer[login]  // see StayLoggedIn
	member  bool                   // see AsMember
	keeps   bool                   // see KeepLogin
	kept    atomic.Pointer[login]  // nil until its simple token was accepted
	v2User  atomic.Pointer[string] // the administrator of the v2 API, for the audit log

	// Recorded is set when the audit log has records of single requests of the call.
	Recorded atomic.Bool
	// Deleted tells the audit log that the call has deleted keys. Not each response shows that.
	Deleted atomic.Bool
}

// caller is the sender of a call, as one table of users knows it.
type caller struct {
	users *auth.View
	id    auth.Identity
	err   error
}

type callKey struct{}

// NewCall makes the context of a call.
func NewCall(ctx context.Context) *Call { return &Call{Context: ctx} }

// CallOf returns the call that a context belongs to, nil if there is none.
func CallOf(ctx context.Context) *Call {
	c, _ := ctx.Value(callKey{}).(*Call)
	return c
}

// Value implements context.Context.
func (c *Call) Value(key any) any {
	if key == (callKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// NextRequest makes the next Identify look at the caller's token again. The interceptor calls it
// for each message of a stream that the client may keep open for days.
func (c *Call) NextRequest() { c.renewed.Store(true) }

// Identify returns the user who calls (v3-grpc.md section 15.6), or no user while authentication is
// off. It checks the caller's token once for each request, and again after users have changed.
func (g *GRPC) Identify(ctx context.Context) (auth.Identity, error) {
	v := g.View().Auth
	if !v.Enabled && !g.Audited {
		return auth.Identity{}, nil
	}
	call := CallOf(ctx)
	if call == nil {
		return g.identify(ctx, v)
	}
	if call.member && v.Enabled {
		return auth.Member, nil
	}
	if l := call.login.Load(); l != nil && v.Enabled {
		return l.identity(v)
	}
	if c := call.caller.Load(); c != nil && c.users == v && !call.renewed.Load() {
		return c.id, c.err
	}
	call.renewed.Store(false)
	id, err := g.identifyCall(ctx, call, v)
	call.caller.Store(&caller{v, id, err})
	return id, err
}

func (g *GRPC) identify(ctx context.Context, v *auth.View) (auth.Identity, error) {
	if !v.Enabled {
		return auth.Identity{}, nil
	}
	if token := tokenOf(ctx); token != "" {
		if login := passwordOf(ctx); login != nil {
			return g.Users.fromPassword(ctx, v, login)
		}
		noteToken(ctx, token)
		id, err := g.Users.FromToken(ctx, token)
		if err != nil {
			from, _ := Source(ctx)
			g.Users.Refusals.Token(token, from, err)
		}
		return id, err
	}
	if name := g.certificate(ctx); name != "" {
		return Named(v, name), nil
	}
	return auth.Identity{}, nil
}

// UserName returns the caller's name for the audit log: the user who called, even if the call has
// deleted that user, or else the name in the certificate.
func (g *GRPC) UserName(call *Call) string {
	if name := call.v2User.Load(); name != nil {
		return *name
	}
	c := call.caller.Load()
	if c == nil {
		_, _ = g.Identify(call)
		c = call.caller.Load()
	}
	if c.id.User != "" {
		return c.id.User
	}
	if g.View().Auth.Enabled && tokenOf(call) != "" {
		return "" // the caller sent an invalid token, so its certificate does not count
	}
	return g.certificate(call)
}

// HasToken reports whether a call has the token of a login.
func HasToken(ctx context.Context) bool { return tokenOf(ctx) != "" }

// TokenHash tells the tokens of calls apart. It is the same for all calls without a token.
func TokenHash(ctx context.Context, seed maphash.Seed) uint64 {
	return maphash.String(seed, tokenOf(ctx))
}

// AwaitsLogin reports whether Identify would wait until this member has applied the caller's login.
func (g *GRPC) AwaitsLogin(ctx context.Context) bool {
	text := tokenOf(ctx)
	if text == "" || g.Users == nil {
		return false
	}
	_, err := g.Users.Tokens.Identify(ctx, text, g.View().Auth.Revision)
	_, waits := errors.AsType[*token.NotApplied](err)
	return waits
}

func tokenOf(ctx context.Context) string {
	for _, key := range []string{"token", "authorization"} {
		if v := metadata.ValueFromIncomingContext(ctx, key); len(v) > 0 {
			return strings.TrimPrefix(v[0], "Bearer ")
		}
	}
	return ""
}

// certificate returns the common name of the caller's certificate, if certificates are verified. A
// call through the gateway has none, and a proxy shows its own for all its clients.
func (g *GRPC) certificate(ctx context.Context) string {
	if !g.Certificates || len(metadata.ValueFromIncomingContext(ctx, "grpcgateway-accept")) > 0 {
		return ""
	}
	p, ok := peer.FromContext(ctx)
	if !ok || ViaHTTPProxy(ctx) {
		return ""
	}
	info, ok := p.AuthInfo.(credentials.TLSInfo)
	if !ok {
		return ""
	}
	return holderOf(&info.State)
}

// Check returns an error if the caller does not have the permission of an endpoint. The interceptor
// calls it before the handler. Where the permission depends on the request, the handler calls
// Authorize.
func (g *GRPC) Check(ctx context.Context, p Permission) error {
	switch p {
	case Anyone, Keys, Owner:
		return nil
	case AnyUser:
		return g.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
			return g.Known(ctx, v.Auth, id)
		})
	case Administrator, V3Administrator:
		return g.checkAdministrator(ctx, p)
	}
	return status.Error(codes.PermissionDenied, "cairn: this method has no permission in internal/api/access/endpoints.go")
}

func (g *GRPC) checkAdministrator(ctx context.Context, p Permission) error {
	switch v := g.View(); {
	case v.Auth.Enabled:
		return g.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
			return v.Auth.Admin(id)
		})
	case p == V3Administrator:
		return nil
	default: // also with --enable-v2=false, because the data and the users of v2 are still there
		return g.checkV2Administrator(ctx, g.v2.users.of(v.Tree))
	}
}

// Known returns an error unless the caller is a user. etcd is content with any certificate or
// signed token here, so the log tells the reason.
func (g *GRPC) Known(ctx context.Context, v *auth.View, id auth.Identity) error {
	err := v.Known(id)
	if err != nil && (id.User != "" || g.Certificates) {
		from, _ := Source(ctx)
		g.Users.Refusals.noteName(id.User, from)
	}
	return err
}

// Authorize returns the error of judge, which says whether a caller may do something. Handlers call
// it before they do any work. This member may lag: it waits for a current view and judges again
// before it refuses. Commands are judged once more when they are applied.
func (g *GRPC) Authorize(
	ctx context.Context,
	judge func(*machine.View, auth.Identity) error,
) error {
	v := g.View()
	if !v.Auth.Enabled {
		return g.authorizeGuest(v, judge)
	}
	id, err := g.Identify(ctx)
	if err != nil {
		return err
	}
	if err = judge(v, id); err == nil {
		return nil
	}
	if g.Leader() == 0 || g.Read(ctx) != nil {
		return err // this member cannot get a current view
	}
	if id, err = g.Identify(ctx); err != nil {
		return err
	}
	return judge(g.View(), id)
}

// Source returns the address that a call comes from, and whether it comes through the gateway.
func Source(ctx context.Context) (addr string, gateway bool) {
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil {
		return "", false
	}
	_, gateway = p.Addr.(*rpc.Caller)
	return p.Addr.String(), gateway
}
