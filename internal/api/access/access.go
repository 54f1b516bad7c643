// Package access finds out which user calls a member, whether that user may call this method or
// page at all, and whether the user's rate allows it. The gRPC services, the JSON gateway, the v2
// API and the member's own HTTP pages all ask it. The table of endpoints is in endpoints.go. It
// must not know what is stored.
//
// Which keys a user may touch is decided by internal/state/auth.
package access

import (
	"context"
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/access/renewers"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Users finds the users of the v3 API by their tokens and passwords. It uses the table of users as
// this member has it.
type Users struct {
	// Passwords hashes and checks passwords, for the users of the v2 API as well.
	Passwords *password.Checker
	// Tokens makes tokens and reads them.
	Tokens token.Provider
	// Renewers has the simple tokens that renew leases. It is nil with other tokens.
	Renewers *renewers.Table
	// AwaitApplied waits until this member has applied an entry of the log. It is set if tokens are
	// made by logins in the log.
	AwaitApplied func(ctx context.Context, index uint64) error
	// Refusals gets the failed logins of all APIs. It may be nil.
	Refusals *Refusals

	signOuts *token.SignOuts // nil without tokens

	rates rates
	view  func() *auth.View
	read  func(context.Context) error
}

// New makes Users. view returns the present table of users, and read waits until it holds
// everything acknowledged before.
func New(view func() *auth.View, read func(context.Context) error, tokens token.Provider,
	passwords *password.Checker) *Users {
	return &Users{Passwords: passwords, Tokens: tokens, Renewers: token.RenewersOf(tokens),
		signOuts: token.SignOutsOf(tokens), view: view, read: read}
}

// View is the present table of users.
func (u *Users) View() *auth.View { return u.view() }

// FromToken returns the user of a token. It rejects a token that was signed before the user's
// password or roles changed.
func (u *Users) FromToken(ctx context.Context, text string) (auth.Identity, error) {
	v := u.view()
	id, err := u.identify(ctx, text, v.Revision)
	if err == nil && id.Revision > v.Revision { // this member may lag
		err = u.read(ctx)
		v = u.view()
	}
	if err != nil {
		return auth.Identity{}, err
	}
	// An outside issuer chooses a high revision on purpose, so that no change outdates its tokens.
	if id.Revision > v.Revision && !token.OfOtherIssuer(text) {
		u.Refusals.noteToken(id.User, "the claim revision is above that of the cluster: the "+
			"token is from another cluster, or from before a restore")
		return auth.Identity{}, wire.ErrInvalidAuthToken
	}
	if err := v.Fresh(id); err != nil {
		u.Refusals.noteToken(id.User, "the claim revision is older than the last change of the "+
			"user's password or roles")
		return auth.Identity{}, err
	}
	return id, nil
}

// CheckToken returns an error if authentication is on, and the token names no user.
func (u *Users) CheckToken(ctx context.Context, text string) error {
	if !u.view().Enabled {
		return nil
	}
	if text == "" {
		return wire.ErrUserEmpty
	}
	_, err := u.FromToken(ctx, text)
	return err
}

// awaitLogin is how long a call waits for its login to be applied on this member.
const awaitLogin = 5 * time.Second

// identify returns the user of a token. A client may log in on one member and use its token on
// another one, which has not applied the login yet.
func (u *Users) identify(ctx context.Context, text string, revision uint64) (auth.Identity, error) {
	id, err := u.Tokens.Identify(ctx, text, revision)
	var login *token.NotApplied
	if !errors.As(err, &login) {
		return id, err
	}
	ctx, cancel := context.WithTimeout(ctx, awaitLogin)
	defer cancel()
	entries := []uint64{login.Index}
	if login.OrNext {
		entries = append(entries, login.Index+1)
	}
	for _, index := range entries {
		if u.AwaitApplied == nil || u.AwaitApplied(ctx, index) != nil {
			break
		}
		if id, err = u.Tokens.Identify(ctx, text, revision); err == nil {
			return id, nil
		}
	}
	return auth.Identity{}, wire.ErrInvalidAuthToken
}

// HashCost returns the highest cost among the password hashes of all users.
func HashCost(v *auth.View) (cost int) {
	v.Hashes(func(h []byte) { cost = max(cost, password.Cost(string(h))) })
	return cost
}

// Named returns the identity of a user whose password or certificate was checked against the given
// view.
func Named(v *auth.View, name string) auth.Identity {
	return auth.Identity{User: name, Revision: v.Revision}
}
