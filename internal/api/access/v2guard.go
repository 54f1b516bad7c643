package access

import (
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// While only the v2 API has users, the v3 API is open. It has two ways to the data of v2: the calls
// of an administrator, and the mirror. v2admin.go closes the first, and this file the second.

var errMirrorGuarded = status.Error(codes.PermissionDenied, "cairn: the request reaches the mirror "+
	"of v2 keys that the role guest may not read: turn on authentication of the v3 API, and grant "+
	"the prefix of the mirror there")

// mirrorGuard has the table of users that closes the mirror at a prefix.
type mirrorGuard struct {
	prefix string
	users  *auth.View
}

// v2Guard is what the gRPC services remember of the v2 API. Its zero value is ready.
type v2Guard struct {
	users  v2UsersCache
	mirror atomic.Pointer[mirrorGuard]
}

// HasUsers reports whether authentication of either API is on.
func (g *GRPC) HasUsers() bool {
	v := g.View()
	return v.Auth.Enabled || g.v2.users.of(v.Tree).Enabled
}

// KeyRules returns the table that says who may use which key. That is the table of the view, unless
// the mirror is closed. The result stays the same pointer until the rules change.
func (g *GRPC) KeyRules(v *machine.View) *auth.View {
	if v.Auth.Enabled || v.Mirror == "" || !g.v2.users.of(v.Tree).guardsKeys {
		return v.Auth
	}
	for {
		old := g.v2.mirror.Load()
		if old != nil && old.prefix == v.Mirror {
			return old.users
		}
		g.v2.mirror.CompareAndSwap(old, &mirrorGuard{v.Mirror, auth.GuestView(v.MirrorRange())})
	}
}

// authorizeGuest is Authorize while authentication of the v3 API is off.
func (g *GRPC) authorizeGuest(
	v *machine.View, judge func(*machine.View, auth.Identity) error,
) error {
	rules := g.KeyRules(v)
	if !rules.Enabled {
		return nil
	}
	guarded := *v
	guarded.Auth = rules
	if judge(&guarded, auth.Guest) != nil {
		return errMirrorGuarded
	}
	return nil
}

// AllowKeys judges a call by the view that it reads. A member that lags may have admitted the call
// under older rules.
func (g *GRPC) AllowKeys(v *machine.View, id auth.Identity, needs ...auth.Need) error {
	if v.Auth.Enabled {
		return v.Auth.Allow(id, needs...)
	}
	return g.allowGuest(v, needs...)
}

// allowGuest is authorizeGuest for needs. It accepts all while authentication of the v3 API is on.
func (g *GRPC) allowGuest(v *machine.View, needs ...auth.Need) error {
	if v.Auth.Enabled || g.KeyRules(v).Allow(auth.Guest, needs...) == nil {
		return nil
	}
	return errMirrorGuarded
}
