// Package token makes tokens for users who log in, and finds the user of a token (v3-grpc.md
// section 15.8).
//
// It must never see a password, and never writes a token to an error or a log.
package token

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Provider makes and checks one kind of tokens.
type Provider interface {
	// Prefix returns the first part of a new token. Every member completes the token when it
	// applies the login. Prefix returns "" if Issue makes the tokens.
	Prefix() (string, error)
	// Issue makes a token for a user. revision is that of the table of users. previous is the token
	// that the request for the login has carried, or "".
	Issue(user string, revision uint64, previous string) (string, error)
	// ForClient returns what the client gets for the token of a login that has been applied.
	ForClient(token string) string
	// Identify returns the user of a token. revision is the present revision of the table of users.
	// The error is a *NotApplied if this member may not have applied the login yet, or
	// wire.ErrInvalidAuthToken.
	Identify(ctx context.Context, token string, revision uint64) (auth.Identity, error)
	// SignOutText returns the text of the log entry that ends a valid token of a user.
	SignOutText(token, user string) string
	// Login and Logout are called when a login or a logout has been applied. Logout applies the
	// text of a sign-out, or else ends all tokens of the user. Without both, it ends all tokens.
	Login(user, token string)
	Logout(user, signOut string)
	// Renewers is called with each announcement of renewers, and Skipped when a snapshot has taken
	// the place of entries of the log.
	Renewers(text string)
	Skipped()
	Close()
}

// NotApplied is the error for an unknown token whose login this member may not have applied yet.
type NotApplied struct {
	Index  uint64 // the log entry of the login
	OrNext bool   // the login may be the next entry instead: see Peers
}

// Error implements error.
func (e *NotApplied) Error() string { return wire.ErrInvalidAuthToken.Error() }

// Unwrap returns wire.ErrInvalidAuthToken: without a login the token is invalid.
func (e *NotApplied) Unwrap() error { return wire.ErrInvalidAuthToken }

// Config configures a Provider.
type Config struct {
	Options string // the value of --auth-token
	TTL     time.Duration
	Local   bool // only programs on this machine reach the server
	Logger  *slog.Logger
	Peers   func() Peers // may be nil
}

// Peers tells which simple tokens the other members accept. Each member completes a token with an
// index of the log. An exact token has the index of the login, and an early one the index before.
type Peers struct {
	Early   bool // a member accepts only early tokens, as etcd does since 3.5.3
	Exact   bool // a member accepts only exact tokens, as older etcds do
	Unknown bool // a member has not connected yet. Others may know it, and issue early tokens
}

// errOptions is the first part of every error about the options.
var errOptions = errors.New("auth: invalid auth options")

// New makes the provider that the options name.
func New(cfg Config) (Provider, error) {
	kind, rest, _ := strings.Cut(cfg.Options, ",")
	opts := map[string]string{}
	if rest != "" {
		for _, pair := range strings.Split(rest, ",") {
			name, value, ok := strings.Cut(pair, "=")
			if _, twice := opts[name]; !ok || twice {
				return nil, fmt.Errorf("%w: %q: expected name=value, with each name only once", errOptions, pair)
			}
			opts[name] = value
		}
	}
	switch kind {
	case "":
		return noTokens{}, nil
	case "simple":
		if !cfg.Local {
			cfg.Logger.Warn("simple token is not cryptographically signed")
		}
		return newSimple(cfg), nil
	case "jwt":
		return newJWT(opts, cfg.Logger)
	}
	return nil, fmt.Errorf("%w: unknown token type %q: use simple or jwt", errOptions, kind)
}

// noTokens rejects all tokens.
type noTokens struct{}

func (noTokens) Prefix() (string, error) { return "", nil }
func (noTokens) Issue(string, uint64, string) (string, error) {
	return "", wire.ErrInvalidAuthToken
}
func (noTokens) ForClient(token string) string  { return token }
func (noTokens) Login(string, string)           {}
func (noTokens) SignOutText(_, _ string) string { return "" }
func (noTokens) Logout(string, string)          {}
func (noTokens) Renewers(string)                {}
func (noTokens) Skipped()                       {}
func (noTokens) Close()                         {}

func (noTokens) Identify(context.Context, string, uint64) (auth.Identity, error) {
	return auth.Identity{}, wire.ErrInvalidAuthToken
}
