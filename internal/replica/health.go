package replica

import (
	"cmp"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/health"
	"github.com/cairn-kv/cairn/internal/wire"
)

// failures are the reasons why a member cannot write, as its host has reported them.
type failures struct {
	failed    *Failure
	logFailed bool
	closed    error // of Close, nil before

	paused      *Failure // the disk is full
	pausedUntil time.Duration
	damage      damage
}

// failure returns why this member cannot write now, nil if it can.
func (f *failures) failure() *Failure { return cmp.Or(f.failed, f.damage.halted, f.paused) }

// takesEntries reports whether the member can use the entries or the snapshot of a message.
func (f *failures) takesEntries(m *raftpb.Message) bool {
	return f.failed == nil && f.paused == nil &&
		(f.damage.halted == nil || m.GetType() == raftpb.MsgSnap)
}

// standAside follows a new failure: another member has to answer reads.
func (r *Replica) standAside() {
	r.releaseAfterFailure()
	if err := r.cutOff(); err != nil {
		r.failReads(err, allTickets)
	}
}

// mayWrite reports whether commands may go to raft. A halted follower still sends its alarm.
func (r *Replica) mayWrite() bool {
	return r.failed == nil && r.paused == nil && (r.damage.halted == nil || r.leadTerm == 0)
}

// judging is the verdict on this member, and what it is made from.
type judging struct {
	tracker *health.Tracker
	reports []health.Report // as of the last tick
	verdict health.Verdict
	// refusing is the health that clients get to feel. It is well if they have to stay.
	refusing wire.Health
	ticks    int // of the node, at the last verdict
}

// HealthChanged tells that the verdict on this member has changed, or whom it sends away.
type HealthChanged struct {
	From    health.Verdict
	To      health.Verdict
	Refuses bool // it sends clients away
}

func (e *HealthChanged) String() string {
	return fmt.Sprintf("HealthChanged Cause:%v Stage:%d Slow:%t MustNotLead:%t",
		e.To.Cause, e.To.Stage, e.To.Slow, e.To.MustNotLead)
}

// quarantined reports whether this member stays out of service without an alarm. A learner has no
// clients, and the clients of an only voter have no other place.
func (r *Replica) quarantined() bool {
	return !r.members.learner && !r.members.onlyVoter &&
		(r.checker.Differs() || (r.damage.alarmDue && r.roster().SparesEtcd()))
}

// judgeHealth gives the facts to the tracker, and carries out its verdict. It runs in each Work.
func (r *Replica) judgeHealth(now time.Duration) {
	j, old, commit := &r.judging, r.judging.verdict, r.node.KnownCommit()
	if old.Cause == wire.CauseStarting && r.open {
		r.node.ResetContact()
	}
	quarantined, corrupt := r.quarantined(), r.view.Corrupt(r.cfg.ID)
	v := j.tracker.Observe(now, &health.Facts{Quarantined: quarantined,
		Corrupt: corrupt, CannotWrite: r.failure() != nil, Starting: !r.open,
		NoQuorum: r.node.LostContact(), Backlog: commit > r.view.Applied+r.shared.applyGap,
		Writing: r.writing > 0, Leads: r.leadTerm != 0, Term: r.node.Term(), Commit: commit,
		AppliedTerm: r.appliedTerm, Applied: r.view.Applied, Reports: j.reports,
		Voters: r.members.voters,
	})
	r.node.SetQuarantined((quarantined || corrupt) && r.failure() == nil)
	if v.MustNotLead != old.MustNotLead && !sabotage.On(r.cfg.Sabotage.StalledLeaders) {
		r.node.SetStalled(v.MustNotLead)
		r.queued = true
	}
	if v.HandOver && r.node.Successor() != 0 {
		why := "the disk is slower than those of the other members"
		if !v.Slow {
			why = "the other members apply entries, and this one is behind"
		}
		r.event(&TransferStarted{To: r.node.Successor(), Why: why})
		r.node.Transfer(r.node.Successor())
		r.queued = true
	}
	if v.Compare && !r.members.onlyVoter && r.mayWrite() && j.ticks != r.node.Ticks() {
		r.queued = r.node.Propose([][]byte{nil}) == nil || r.queued
	}
	v.HandOver, v.Compare = false, false

	var refusing wire.Health
	if r.cfg.RedirectClients && !r.members.onlyVoter { // else clients have nowhere to go
		refusing = v.Health
	}
	changed := v != old || refusing != j.refusing
	j.verdict, j.refusing = v, refusing
	if changed {
		r.event(&HealthChanged{From: old, To: v, Refuses: refusing.Redirects()})
	}
	if refusing.Sick() && refusing.Redirects() && (changed || j.ticks != r.node.Ticks()) {
		r.releaseCallers(refusing)
	}
	j.ticks = r.node.Ticks()
}
