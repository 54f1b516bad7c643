package access

import (
	"context"
	"errors"
	"net/url"

	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// PasswordToken is the token of a call whose rpc.Caller has a name and password. The password stays
// out of the metadata, which a log may show. Without such a caller, this token is invalid.
const PasswordToken = "password"

func passwordOf(ctx context.Context) *url.Userinfo {
	if p, ok := peer.FromContext(ctx); ok {
		if caller, ok := p.Addr.(*rpc.Caller); ok {
			return caller.Login
		}
	}
	return nil
}

// CheckPassword returns wire.ErrAuthFailed unless a user has this password. It computes a hash only
// for a password that it has not seen lately.
func (u *Users) CheckPassword(ctx context.Context, v *auth.View, name, secret string) error {
	a := password.Attempt{
		User:      name,
		Password:  secret,
		Hash:      hashOf(v, name), // the response does not tell whether it is empty
		MayBeFile: name == auth.Root,
		Cost:      func() int { return HashCost(v) },
	}
	a.From, _ = Source(ctx)
	right, err := u.Passwords.Check(ctx, a)
	switch {
	case errors.Is(err, password.ErrTooMany):
		return wire.OverloadLogins
	case err == nil && !right:
		u.Refusals.Login(name, a.From)
		return wire.ErrAuthFailed
	}
	return err
}

func (u *Users) fromPassword(
	ctx context.Context, v *auth.View, login *url.Userinfo,
) (auth.Identity, error) {
	secret, _ := login.Password()
	if err := u.CheckPassword(ctx, v, login.Username(), secret); err != nil {
		return auth.Identity{}, err
	}
	return Named(v, login.Username()), nil
}
