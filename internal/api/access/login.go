package access

import (
	"context"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// login is a user who has proved its identity to a call that stays open. Unlike a token, it does
// not expire, and changes of other users do not outdate it.
type login struct {
	user         string
	passwordHash string
}

func loginOf(v *auth.View, user string) *login { return &login{user, hashOf(v, user)} }

// identity fails if the user was deleted, or has got a new password.
func (l *login) identity(v *auth.View) (auth.Identity, error) {
	if u, ok := v.User(l.user); !ok || string(u.Hash) != l.passwordHash {
		return auth.Identity{}, wire.ErrInvalidAuthToken
	}
	return Named(v, l.user), nil
}

// logIn is Identify, with the table that the result belongs to. l is nil unless the caller has a
// token that is valid for this table.
func (g *GRPC) logIn(ctx context.Context) (v *auth.View, id auth.Identity, l *login, err error) {
	for v != g.View().Auth {
		v = g.View().Auth
		id, err = g.Identify(ctx)
	}
	if err == nil && v.Enabled && id.Revision >= v.Revision && tokenOf(ctx) != "" {
		l = loginOf(v, id.User)
	}
	return v, id, l, err
}

// AsMember returns a context whose calls have all permissions. It is only for taking back what the
// caller was permitted to write.
func AsMember(ctx context.Context) context.Context { return &Call{Context: ctx, member: true} }

// KeepLogin lets a stream outlive its simple token. Such a token expires when it is idle, but its
// client cannot give an open stream another one. A JWT promises its end, so it still expires. Call
// KeepLogin before other goroutines use the call. c may be nil.
func (c *Call) KeepLogin() {
	if c != nil {
		c.keeps = true
		c.NextRequest()
	}
}

// identifyCall is identify with the rule of KeepLogin.
func (g *GRPC) identifyCall(ctx context.Context, call *Call, v *auth.View) (auth.Identity, error) {
	if err := g.awaitLogouts(ctx); err != nil {
		return auth.Identity{}, err
	}
	kept := call.kept.Load()
	if kept != nil && v.Enabled {
		// The request still counts as a use of the token, which other calls may need.
		if id, err := g.Users.Tokens.Identify(ctx, tokenOf(ctx), v.Revision); err == nil {
			return id, nil
		}
		if id, err := kept.identity(v); err == nil && !g.SignedOut(ctx) {
			return id, nil
		}
	}
	if kept == nil {
		if id, ok := g.recall(ctx, v); ok {
			return id, nil
		}
	}
	id, err := g.identify(ctx, v)
	if call.keeps && kept == nil && err == nil && v.Enabled && HasSimpleToken(ctx) {
		// The token belongs to the password of this table only if no other table has come since.
		if _, known := v.User(id.User); known && v == g.View().Auth {
			call.kept.Store(loginOf(v, id.User))
		}
	}
	return id, err
}

// awaitLogouts waits until the simple tokens are gone that the present table of users has ended. A
// member shows the table a moment earlier. A call that took its login in that moment would get the
// new password for a token of the old one, and keep it.
func (g *GRPC) awaitLogouts(ctx context.Context) error {
	view := g.View()
	if !view.Auth.Enabled || g.loggedOut.Load() == view.Auth {
		return nil
	}
	if g.Users.AwaitApplied == nil || !HasSimpleToken(ctx) {
		return nil
	}
	err := g.Users.AwaitApplied(ctx, view.Applied)
	if err == nil {
		g.loggedOut.Store(view.Auth)
	}
	return err
}

// StayLoggedIn makes Identify return the present caller for the rest of the call, whatever becomes
// of its token. It is for calls that have one request and no limit in time.
func (g *GRPC) StayLoggedIn(ctx context.Context) {
	if call := CallOf(ctx); call != nil && call.login.Load() == nil {
		_, _, l, _ := g.logIn(ctx) // the caller's next Identify has the error
		call.login.Store(l)
	}
}
