// Package traffic has the one rule for a member that cannot serve yet: it draws no calls.
//
// A client cannot ask a member whether it serves. It takes a finished handshake for a yes. So until
// [Member.Obstacle] is empty, the member finishes no handshake with a client of gRPC, as in etcd:
//
//	TLS        package listener, for a client that offers only HTTP/2
//	HTTP/2     package rpc, for a client that waits for the settings of the server
//
// "cairn gateway" asks for such a handshake before it chooses a member. cairn's Go client can skip
// the wait, and does so only if no other member is within its reach. Calls that arrive all the same
// get the verdict of [Decide]. A member that has served and then becomes unhealthy is another
// matter: see docs/decisions/health.md#redirects.
//
// The package must not know a request, or wait.
package traffic

import (
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// Member is what a member knows of itself.
type Member struct {
	// Gate is the reason why a gate of the start is closed, or "".
	Gate string
	// Learner is set until the member votes.
	Learner bool
	// Joins is set for a learner that the leader promotes by itself. Clients have its address
	// already, because it takes the place of a voter.
	Joins bool
	// HasData is set if the member has the data of the cluster, however old they are.
	HasData bool
	// Unprotected is set while authentication is off, although the member has to turn it on.
	Unprotected bool
}

// Obstacle returns why the member draws no calls, or "" if it does. Once empty, it stays empty for
// as long as the member runs: a gate stays open, and a voter never becomes a learner.
func (m Member) Obstacle() string {
	switch {
	case m.Gate != "":
		return m.Gate
	case m.Joins:
		return "it is a learner until the leader promotes it"
	}
	return ""
}

// Verdict is what a member does with a call.
type Verdict uint8

// The verdicts. Only Serve gives a call an effect.
const (
	Serve           Verdict = iota
	Wait                    // until the member draws calls, as etcd does
	Refuse                  // with the obstacle
	Redirect                // with the error after which a Go client repeats even a write
	RefuseAsLearner         // with etcd's error
)

// Decide returns the verdict on a call that the given states of a member serve.
func Decide(m Member, servedBy methods.States, from wire.Client) Verdict {
	if m.Obstacle() == "" {
		if m.Learner && !servedBy.Has(methods.Learner) {
			return RefuseAsLearner // an operator has chosen this learner
		}
		return Serve
	}
	if servedBy.Has(methods.Starting) {
		return Serve // diagnosis is about this very member
	}

	switch {
	case from.ViaGateway:
		return Wait // the header of a proxy is that of the member's own gateway
	case from.IsEarly:
		return decideLastResort(m, servedBy)
	case from.IsGo:
		return Redirect // it is behind a proxy, and its next attempt may reach another member
	case from.ViaProxy:
		return Refuse // the proxy may have other members
	}
	return Wait // it has sent its call at once, as tonic does, and would use no other member
}

// decideLastResort gives a client without another member what this one has, or the reason.
func decideLastResort(m Member, servedBy methods.States) Verdict {
	switch {
	case !m.HasData:
		return Refuse // "no such key" would be wrong, not old
	case m.Unprotected:
		return Refuse // anybody could read all keys
	case servedBy.Has(methods.OldData):
		return Serve // the client has accepted old data
	case m.Gate == "" && servedBy.Has(methods.Learner):
		return Serve // it has caught up, and lacks only its vote
	}
	return Refuse
}
