// Package redirect sends the clients of a sick member to other members. It must not read a header:
// access.ClientOf tells who the client is.
//
// A sick member refuses single calls, and keeps its port open. A client with other endpoints
// retries there. A client without one comes back, and then gets the usual response of this member.
//
// [Decide] has the rule for a new call. A [Redirector] gives it its facts, carries out its
// verdicts, and ends the open streams that must move. See docs/decisions/health.md#redirects.
package redirect

import (
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// StayAfter is the number of refusals after which a call is not refused any more.
const StayAfter = 12

// State is what a member knows of itself.
type State struct {
	wire.Health
	DiskFull  bool
	HasLeader bool
	// Starts is set while the member draws no calls: see package traffic.
	Starts bool
	// SickFor is the time for which it has sent clients away.
	SickFor        time.Duration
	RequestTimeout time.Duration
}

// Call is what a member knows of a call.
type Call struct {
	Path   string // such as /etcdserverpb.KV/Put
	Method methods.Method
	From   wire.Client
	// Refusals counts the earlier attempts of this call that the member has refused.
	Refusals int
	// MissesLogin is set if the token is of a login that the member has not applied.
	MissesLogin bool
}

// way returns how the call can reach another member. cairn's client repeats a response in parts as
// often as any other read, and says so.
func (c Call) way() methods.Redirect {
	if c.Method.Redirect == methods.Resets && c.From.RepeatsParts {
		return methods.OneStep
	}
	return c.Method.Redirect
}

// Verdict is what a member does with a new call.
type Verdict uint8

// The verdicts.
const (
	Serve  Verdict = iota // as a healthy member does
	Keep                  // serve it without a refusal, because its client has no other endpoint
	Try                   // run it, and refuse it in place of an error that others would not have
	Refuse                // before it has any effect
)

// Decide returns the verdict on a new call.
func Decide(m State, c Call) Verdict {
	switch c.way() {
	case methods.OneStep, methods.Upfront:
		return decideUnary(m, c)
	case methods.Resets:
		return decideParts(m, c)
	case methods.Moves:
		return decideStream(m, c)
	}
	return Serve
}

func decideUnary(m State, c Call) Verdict {
	switch {
	case m.Stage == wire.StageWell && !m.DiskFull:
		return Serve
	case !c.From.IsGo:
		return Serve // another library may give up at the first error
	case c.Refusals >= StayAfter:
		return Keep
	case c.Refusals > 0 && m.Stage == wire.StageRecovering:
		return Keep // the member serves again, and the client has come back
	}
	return decideAttempt(m, c)
}

// decideParts is for a call that has only two attempts.
func decideParts(m State, c Call) Verdict {
	switch {
	case !c.From.IsGo:
		return Serve
	case c.From.ViaProxy, !c.From.HasConnection:
		return Serve // a proxy would make an error of the reset
	case c.Refusals > 0:
		return Keep // this is the second attempt
	case m.Stage == wire.StageRecovering:
		return Serve // the member serves, so the second attempt is saved
	}
	return decideAttempt(m, c)
}

// decideAttempt is for a client that would try another member.
func decideAttempt(m State, c Call) Verdict {
	switch {
	case !m.Redirects():
		return Try // the replica refuses reads and writes itself, if that changes
	case c.Method.Redirect == methods.Upfront:
		return Refuse // a later step would have had an effect
	case c.From.NeedsLeader && !m.HasLeader:
		return Refuse // "no leader" would end the call for good
	case c.MissesLogin:
		return Refuse // it would wait for longer than etcd's client waits for a first renewal
	case m.Cause == wire.CauseCorrupt && !c.Method.ServedBy.Has(methods.Corrupt):
		return Refuse
	}
	return Try
}

func decideStream(m State, c Call) Verdict {
	switch {
	case !m.Sick() || !m.Redirects():
		return Serve
	case !c.From.ResumesStreams():
		return Serve // its client may lose the stream for good
	case c.needsAnother(m.Health):
		return Refuse
	case c.MissesLogin:
		return Refuse // the login proves that the client has a better place
	}
	return Serve
}

// decideReset is for a refused call that has only two attempts. It returns whether the call is to
// leave, and for how long it first waits for a quorum. spare is the time that its deadline leaves
// beside the second attempt.
func decideReset(m State, from wire.Client, spare time.Duration) (leaves bool, hold time.Duration) {
	switch {
	case m.Starts:
		return true, 0
	case m.Stage < wire.StageLasting || !m.Redirects():
		// An election must not cost the second attempt: the next member might refuse it, too.
		return false, 0
	case m.Cause != wire.CauseNoQuorum || from.NeedsLeader:
		return true, 0
	}
	// A member that hears no other one cannot know whether they are better off. If they are not,
	// the second attempt is reset, too, and the call fails in an outage that it could outwait.
	return true, max(0, min(m.RequestTimeout-m.SickFor, spare))
}
