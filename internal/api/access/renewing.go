package access

import (
	"context"

	"github.com/cairn-kv/cairn/internal/api/access/renewers"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A simple token that this member has forgotten names its user only in a call that ForRenewals has
// marked. Each renewal of such a call passes MayRenew.

type renewingKey struct{}

// ForRenewals marks the context of a keep-alive stream, before it becomes that of a Call.
func ForRenewals(ctx context.Context) context.Context {
	if !HasSimpleToken(ctx) {
		return ctx
	}
	return context.WithValue(ctx, renewingKey{}, renewers.DigestOf(tokenOf(ctx)))
}

func renewingToken(ctx context.Context) (token wire.Digest, ok bool) {
	token, ok = ctx.Value(renewingKey{}).(wire.Digest)
	return token, ok
}

// recall returns the user of a keep-alive stream whose token this member knows only as a renewer.
func (g *GRPC) recall(ctx context.Context, v *auth.View) (id auth.Identity, ok bool) {
	token, ok := renewingToken(ctx)
	if !ok {
		return auth.Identity{}, false
	}
	user, ok := g.Users.Renewers.User(v, token)
	if !ok || g.SignedOut(ctx) {
		return auth.Identity{}, false
	}
	_, err := g.Users.Tokens.Identify(ctx, tokenOf(ctx), v.Revision)
	return Named(v, user), err != nil
}

// MayRenew returns an error unless the caller may renew a lease.
func (g *GRPC) MayRenew(ctx context.Context, lease int64) error {
	v := g.View()
	id, err := g.Identify(ctx)
	// A renewer is tied to the password and the permissions against which its token was checked.
	for v.Auth != g.View().Auth {
		v = g.View()
		id, err = g.Identify(ctx)
	}
	if err != nil || !v.Auth.Enabled {
		return err
	}
	if err := g.Known(ctx, v.Auth, id); err != nil {
		return err
	}
	if err := v.Auth.Allow(id, machine.LeaseNeeds(nil, v.Leases, lease, true)...); err != nil {
		return err
	}
	token, ok := renewingToken(ctx)
	if !ok {
		return nil
	}
	if loggedIn := CallOf(ctx).kept.Load() != nil; !loggedIn {
		if _, recalled := g.recall(ctx, v.Auth); !recalled {
			// The token has ended since Identify, or is too new for the stream to have its login.
			_, err := g.Users.FromToken(ctx, tokenOf(ctx))
			return err
		}
		if !g.Users.Renewers.Renews(token, lease) {
			return g.refuseUnlessEnded(ctx, lease)
		}
	}
	g.Users.Renewers.Note(v, id.User, token, lease)
	return nil
}

// refuseUnlessEnded lets a renewer hear that a lease has ended. An error would end its stream, and
// so cost its other leases.
func (g *GRPC) refuseUnlessEnded(ctx context.Context, lease int64) error {
	if _, lives := g.View().Leases.Get(lease); lives {
		return wire.ErrInvalidAuthToken
	}
	if err := g.Read(ctx); err != nil { // this member may lag
		return err
	}
	if _, lives := g.View().Leases.Get(lease); lives {
		return wire.ErrInvalidAuthToken
	}
	return nil
}
