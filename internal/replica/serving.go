package replica

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// These times are in election timeouts. See docs/decisions/0037.
const (
	behindAfter   = 3  // with too many entries to apply
	relapseWithin = 10 // after a recovery
	recoverFor    = 2  // after a relapse
)

// serving decides whether this member can serve its clients.
type serving struct {
	health       wire.Health
	sickSince    time.Duration
	sickTerm     uint64 // when the sickness began
	wellSince    time.Duration
	relapseUntil time.Duration
	ticks        int // of the node, at the last decision

	logLate     bool
	writeTicks  int // since a write of the log has ended
	behindTicks int
	stuckTicks  int
	applied     uint64 // at the last tick
}

// HealthChanged tells that this member sends more or fewer clients away.
type HealthChanged struct {
	From wire.Health
	To   wire.Health
}

func (e *HealthChanged) String() string {
	type plain HealthChanged
	return describe("HealthChanged", plain(*e))
}

// decideHealth runs at the end of each Work.
func (r *Replica) decideHealth(now time.Duration) {
	if !r.cfg.RedirectClients {
		return
	}
	s, old := &r.serving, r.serving.health
	if old.Cause == wire.CauseStarting && r.open {
		r.node.ResetContact()
	}
	s.health = r.nextHealth(now, r.cause())
	if s.health != old {
		r.event(&HealthChanged{From: old, To: s.health})
	}
	if s.health.Sick() && (s.health != old || s.ticks != r.node.Ticks()) {
		r.releaseCallers(now, s.health)
	}
	s.ticks = r.node.Ticks()
}

// cause returns why this member cannot serve, or 0. The clients of an only voter have no other
// member to go to.
func (r *Replica) cause() wire.Cause {
	switch s := &r.serving; {
	case r.members.onlyVoter:
		return 0
	case r.corrupt:
		return wire.CauseCorrupt
	case r.failure() != nil:
		return wire.CauseCannotWrite
	case !r.open:
		return wire.CauseStarting
	case r.node.LostContact():
		return wire.CauseNoQuorum
	case s.logLate:
		return wire.CauseLateLog
	case s.behindTicks > behindAfter*r.cfg.ElectionTicks,
		// One large entry can take seconds, on all members alike.
		time.Duration(s.stuckTicks)*r.cfg.Tick > r.cfg.RequestTimeout:
		return wire.CauseBehind
	}
	return 0
}

// nextHealth gives a cause its stage. A member serves again as soon as it can, because all members
// may have been sick, as in a long election. Only after a relapse it waits.
func (r *Replica) nextHealth(now time.Duration, cause wire.Cause) wire.Health {
	s, timeout := &r.serving, r.electionTimeout()
	old := s.health
	if cause != 0 {
		if !old.Sick() {
			s.sickSince, s.sickTerm = now, r.appliedTerm
		}
		switch lasts := now - s.sickSince; {
		case lasts >= r.cfg.RequestTimeout:
			return wire.Health{Cause: cause, Stage: wire.StageOverdue}
		case lasts >= timeout/2 || !measured(cause):
			return wire.Health{Cause: cause, Stage: wire.StageLasting}
		}
		return wire.Health{Cause: cause, Stage: wire.StageSick}
	}
	recovering := old.Stage == wire.StageRecovering && now-s.wellSince < recoverFor*timeout
	if old.Sick() && measured(old.Cause) {
		// After an election, or on a leader, the other members are no better.
		elected := old.Cause == wire.CauseNoQuorum && r.node.Term() != s.sickTerm
		recovering = s.sickSince < s.relapseUntil && !elected && r.leadTerm == 0
		s.wellSince, s.relapseUntil = now, now+relapseWithin*timeout
	}
	if recovering && !r.members.onlyVoter {
		return wire.Health{Cause: old.Cause, Stage: wire.StageRecovering}
	}
	return wire.Health{}
}

// measured reports whether a cause follows from delays. It may come and go, and calls wait for it.
func measured(c wire.Cause) bool { return c >= wire.CauseNoQuorum }

// measureProgress runs once in each tick.
func (r *Replica) measureProgress(now time.Duration) {
	s := &r.serving
	if !r.cfg.RedirectClients || s.ticks == r.node.Ticks() {
		return
	}
	r.node.Probe(r.shared.Waiting() > 0)
	if s.writeTicks++; len(r.writes) == 0 {
		s.writeTicks = 0
	}
	s.logLate = s.logLate || r.logIsLate(now)
	applied, commit := r.view.Applied, r.node.KnownCommit()
	waitsForLog := len(r.writes) > 0 && applied >= r.node.LastAppended()
	stuck := commit > applied && applied == s.applied && !waitsForLog
	far := commit > applied+r.shared.applyGap && r.leadTerm == 0
	if s.stuckTicks++; !stuck {
		s.stuckTicks = 0
	}
	if s.behindTicks++; !far {
		s.behindTicks = 0
	}
	s.applied = applied
}

// logIsLate reports whether the log hangs while a quorum writes.
func (r *Replica) logIsLate(now time.Duration) bool {
	limit := max(r.electionTimeout()/2, r.pace.tolerance())
	return time.Duration(r.serving.writeTicks)*r.cfg.Tick >= limit &&
		slices.ContainsFunc(r.writes, func(w write) bool {
			return w.last != 0 && w.lateSince != 0 && now-w.lateSince >= limit
		})
}
