package access

import (
	"hash/maphash"
	"log/slog"
	"time"

	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Refusals tells the operator which credentials a member refuses, and why. Clients get only etcd's
// errors. A nil Refusals tells nothing.
type Refusals struct {
	// Each kind has its own limit, so that a frequent one hides no other.
	logins  logging.Repeated
	tokens  logging.Repeated
	names   logging.Repeated
	callers logging.Repeated // with refused tokens of any kind

	failedLogins  streaks
	refusedTokens streaks
}

// NewRefusals returns Refusals that write to a log.
func NewRefusals(log *slog.Logger) *Refusals {
	r := &Refusals{refusedTokens: streaks{spacing: time.Second}}
	r.logins.Log, r.tokens.Log, r.names.Log, r.callers.Log = log, log, log, log
	return r
}

// Login notes a wrong password or an unknown user. from is the client's host and port.
func (r *Refusals) Login(user, from string) {
	if r == nil {
		return
	}
	r.logins.Warn("a login has a wrong password or an unknown user",
		"user", logging.Shown(user), "remote-addr", from)
	r.failedLogins.add(address.Host(from), 0)
}

var tokenSeed = maphash.MakeSeed()

// Token notes the outcome of the check of a token, if that is a refusal.
func (r *Refusals) Token(token, from string, err error) {
	if r == nil || (err != wire.ErrInvalidAuthToken && err != wire.ErrAuthOldRevision) {
		return
	}
	r.callers.Warn("refused a token: its client must log in again", "remote-addr", from,
		"error", status.Convert(err).Message())
	r.refusedTokens.add(address.Host(from), maphash.String(tokenSeed, token))
}

// FailedLogins returns the number of failed logins of each host whose logins still fail.
func (r *Refusals) FailedLogins() map[string]int {
	if r == nil {
		return nil
	}
	return r.failedLogins.longest()
}

// RefusedTokens returns for each host in how many seconds one and the same token was refused. A
// client that logs in again has 1, however many of its calls were under way.
func (r *Refusals) RefusedTokens() map[string]int {
	if r == nil {
		return nil
	}
	return r.refusedTokens.longest()
}

func (r *Refusals) noteToken(user, reason string) {
	if r != nil {
		r.tokens.Warn("refused a JWT", "user", logging.Shown(user), "error", reason)
	}
}

func (r *Refusals) noteName(name, from string) {
	if r != nil {
		r.names.Warn("refused a call: its certificate or token names no user",
			"user", logging.Shown(name), "remote-addr", from)
	}
}
