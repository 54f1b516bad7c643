package replica

import (
	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A client may send a refused write again. So a member refuses only what is in no log.

// caller returns who waits with a ticket. t may be nil.
func (t *Ticket) caller() wire.Caller {
	if t == nil || t.Caller == nil {
		return wire.CallerStays
	}
	return t.Caller()
}

// unsent reports whether the command of a ticket can take effect only if it is proposed from now
// on. A membership change may have had other steps before.
func (t *Ticket) unsent() bool { return t.term == 0 && t.change == nil }

// redirect returns the error for a new read or write that another member should serve, or nil.
func redirect(t *Ticket, h wire.Health) error {
	if !h.Redirects() || t.caller() != wire.CallerRetries {
		return nil
	}
	return wire.Redirect(h.Cause.Text())
}

// redirectWrite is redirect for a write. Other members may have space that this one lacks.
func (s *Shared) redirectWrite(t *Ticket, a *Attempt) error {
	status := s.Status()
	if !s.redirects || status.OnlyVoter || status.Alone {
		return nil
	}
	if a.Failed != nil {
		return redirect(t, cannotWrite)
	}
	if a.Cost > 0 && s.DiskFull() && t.caller() == wire.CallerRetries {
		return wire.Redirect("its disk is nearly full")
	}
	return redirect(t, status.Health)
}

var cannotWrite = wire.Health{Cause: wire.CauseCannotWrite, Stage: wire.StageLasting}

// releaseCallers ends the waits of the callers that go to another member after a refusal.
func (r *Replica) releaseCallers(h wire.Health) {
	err := wire.Redirect(h.Cause.Text())
	which := func(t *Ticket) bool { return t.caller() == wire.CallerRetries }
	r.failReads(err, which)
	r.deliver(r.shared.end(err, nil, func(t *Ticket) bool {
		return (t.unsent() || sabotage.On(r.cfg.Sabotage.RefuseSent)) && which(t)
	}))
}

// releaseAfterFailure comes before the errors of a failure, which clients do not retry.
func (r *Replica) releaseAfterFailure() {
	if r.cfg.RedirectClients && !r.members.onlyVoter {
		r.releaseCallers(cannotWrite)
	}
}

// holdsProposals reports whether the leader would probably not get a proposal. A command that stays
// in the queue can still be refused.
func (r *Replica) holdsProposals() bool {
	return r.judging.refusing.Cause == wire.CauseNoQuorum && r.node.LostContact()
}
