// Package health decides whether a member can serve clients and lead. Leading, redirects,
// autopilot, probes, the doctor and metrics all read its verdict, so they cannot disagree.
//
// A [Tracker] is a pure function of the facts that it has been given. It has no clock, and changes
// nothing but itself. docs/decisions/health.md#one-verdict has the reasons for its rules.
package health

import (
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// These times are in election timeouts.
const (
	behindAfter   = 3  // behind the other members with applying
	relapseWithin = 10 // after a recovery
	recoverFor    = 2  // after a relapse
)

// Config has the timeouts of the member.
type Config struct {
	Tick            time.Duration
	ElectionTimeout time.Duration
	RequestTimeout  time.Duration
}

// patience is how long a delay must last before it counts, and again before it moves streams and
// ends a leadership.
func (c *Config) patience() time.Duration { return c.ElectionTimeout / 2 }

// Facts are what a member knows at one moment.
type Facts struct {
	Corrupt     bool // it has the alarm CORRUPT
	Quarantined bool // see wire.Verdict
	CannotWrite bool
	Starting    bool // the cluster does not know its client URLs yet
	NoQuorum    bool // it has not reached a leader with a quorum for a while
	Backlog     bool // so many entries wait to be applied that it refuses writes

	Writing     bool // a write of the log is under way, with entries or without
	Leads       bool
	Term        uint64
	AppliedTerm uint64 // the last term whose first entry it has applied
	Commit      uint64 // a quorum has stored the log up to this index
	Applied     uint64
	Voters      int
	Reports     []Report
}

// Report is what another voter has recently said of itself.
type Report struct {
	At      time.Duration
	Applied uint64
	Serves  bool
}

// Verdict is what follows from the facts.
type Verdict struct {
	wire.Verdict
	// MustNotLead makes the member step down, and start no election.
	MustNotLead bool
	// HandOver asks a leader, once, to transfer its leadership. It remains a candidate, because it
	// may have the only complete log.
	HandOver bool
	// Compare asks a leader to propose an empty entry. A write without entries takes long, and only
	// an entry can show whether the other disks are quicker.
	Compare bool
}

// Tracker judges one member. The times that it gets must never go back.
type Tracker struct {
	cfg Config
	// clock counts at most one tick from call to call. So a pause of the member's own process, in
	// which it could make no progress, is no delay.
	clock    time.Duration
	lastCall time.Duration

	log   logLag
	apply applyLag

	leads        bool
	comparable   time.Duration // the last moment at which the log was idle, or wrote entries
	nextHandOver time.Duration

	health       wire.Health
	sickSince    time.Duration
	sickTerm     uint64 // the applied term at sickSince
	wellSince    time.Duration
	relapseUntil time.Duration
}

// New returns the tracker of a member that has just started.
func New(cfg Config) *Tracker { return &Tracker{cfg: cfg} }

func (t *Tracker) advance(now time.Duration) time.Duration {
	t.clock += min(now-t.lastCall, t.cfg.Tick)
	t.lastCall = now
	return t.clock
}

// WriteBegan tells that the log has got entries up to an index. Do not report writes without
// entries: no other member makes the same write, so they show nothing about a better disk.
func (t *Tracker) WriteBegan(now time.Duration, last uint64) {
	t.log.writes = append(t.log.writes, race{index: last, began: t.advance(now)})
}

// WriteEnded tells that the oldest of these writes is durable.
func (t *Tracker) WriteEnded(now time.Duration) { t.log.end(t.advance(now)) }

// Writes returns the number of writes that have begun, and not ended.
func (t *Tracker) Writes() int { return len(t.log.writes) }

// Observe returns the verdict. Call it at least once in each tick.
func (t *Tracker) Observe(now time.Duration, f *Facts) (v Verdict) {
	clock := t.advance(now)
	if f.Leads && !t.leads {
		t.log.slow = slowness{} // the disks may have changed since the last write
	}
	t.leads = f.Leads
	pace := t.log.observe(clock, f, &t.cfg)
	t.apply.observe(clock, f, &t.cfg, pace)

	t.health = t.stage(now, t.cause(f), f)
	if t.health.Stage != wire.StageWell {
		t.health.Elsewhere = elsewhere(f, t.sickSince)
	}
	v.Health, v.Slow, v.Quarantined = t.health, t.log.slow.steady(&t.cfg), f.Quarantined
	v.MustNotLead = f.Corrupt || f.Quarantined || f.CannotWrite ||
		t.log.hangsSince != 0 && clock-t.log.hangsSince >= t.cfg.patience()
	if !f.Writing || t.Writes() > 0 {
		t.comparable = clock
	}
	v.Compare = f.Leads && clock-t.comparable >= max(t.cfg.patience(), 2*t.log.took)
	// Writes wait during a transfer, so one that fails is not repeated at once.
	if f.Leads && (v.Slow || t.apply.overtaken()) && now >= t.nextHandOver {
		v.HandOver, t.nextHandOver = true, now+behindAfter*t.cfg.ElectionTimeout
	}
	return v
}

func (t *Tracker) cause(f *Facts) wire.Cause {
	switch {
	case f.Corrupt || f.Quarantined:
		return wire.CauseCorrupt
	case f.CannotWrite:
		return wire.CauseCannotWrite
	case f.Starting:
		return wire.CauseStarting
	case f.NoQuorum:
		return wire.CauseNoQuorum
	case t.log.hangsSince != 0:
		return wire.CauseLateLog
	case t.apply.behind:
		return wire.CauseBehind
	}
	return 0
}

// stage gives a cause its stage. A member serves again as soon as it can, because all members may
// have been sick, as in a long election. Only after a relapse it waits.
func (t *Tracker) stage(now time.Duration, cause wire.Cause, f *Facts) wire.Health {
	old, timeout := t.health, t.cfg.ElectionTimeout
	if cause != 0 {
		if !old.Sick() {
			t.sickSince, t.sickTerm = now, f.AppliedTerm
		}
		if now-t.sickSince >= t.cfg.patience() || !cause.Measured() {
			return wire.Health{Cause: cause, Stage: wire.StageLasting}
		}
		return wire.Health{Cause: cause, Stage: wire.StageSick}
	}
	recovering := old.Stage == wire.StageRecovering && now-t.wellSince < recoverFor*timeout
	if old.Sick() && old.Cause.Measured() {
		// After an election, or on a leader, the other members are no better.
		elected := old.Cause == wire.CauseNoQuorum && f.Term != t.sickTerm
		recovering = t.sickSince < t.relapseUntil && !elected && !f.Leads
		t.wellSince, t.relapseUntil = now, now+relapseWithin*timeout
	}
	if recovering {
		return wire.Health{Cause: old.Cause, Stage: wire.StageRecovering}
	}
	return wire.Health{}
}

// elsewhere ignores reports from before the sickness: the same fault may have hit their senders.
// A minority that is cut off hears only itself, so it must not conclude that nobody serves.
func elsewhere(f *Facts, since time.Duration) wire.Elsewhere {
	silent := f.Voters - 1
	for _, r := range f.Reports {
		switch {
		case r.At < since:
		case r.Serves:
			return wire.ElsewhereYes
		default:
			silent--
		}
	}
	if silent > f.Voters/2 {
		return wire.ElsewhereUnknown
	}
	return wire.ElsewhereNo
}
