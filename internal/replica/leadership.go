package replica

import (
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Status is what a member knows of the leader and of itself. A Status never changes.
type Status struct {
	Term   uint64
	Leader cluster.ID // 0 if none is known
	// LeaderSince is when this member came to know the leader, 0 if it has known none.
	LeaderSince time.Duration
	// LeadTerm is the term that this member leads in, 0 if it does not lead.
	LeadTerm uint64
	// Acts is set if this member leads and has applied everything from before its term.
	Acts bool
	// OnlyVoter is set if it acts and there is no other voter.
	OnlyVoter bool
	// Alone is set if there is no other member, not even a learner.
	Alone bool
	// Guest is set if this member is a learner beside an etcd: see roster.Roster.Guest.
	Guest bool
	// SparesEtcd is set if it raises no alarm: see roster.Roster.SparesEtcd.
	SparesEtcd bool
	// Damaged is set if it has found that its data are wrong, with an alarm or without.
	Damaged bool
	// BadData is set while a quarantine or an alarm says so. Store it for Config.BadData.
	BadData bool
	// Incomparable is nil unless the comparisons of this member keep missing others.
	Incomparable *integrity.Incomparable
	// Failure is why this member cannot write now, nil if it can.
	Failure *Failure
	// Verdict is whether this member can serve its clients.
	Verdict wire.Verdict
	// Health says which clients it sends away. It is that of Verdict, unless they have to stay.
	Health wire.Health
}

// Failure is why a member cannot write.
type Failure struct{ Err error }

// CutOff returns an error if this member can no longer follow the cluster: after a failure it does
// not see what other members acknowledge. An only voter has nobody to follow.
func (s *Status) CutOff() error {
	if s.Failure == nil || s.OnlyVoter {
		return nil
	}
	return status.Errorf(codes.Unavailable, "cairn: this member cannot follow the others: %s",
		status.Convert(s.Failure.Err).Message())
}

// leadership is who leads, and what follows from it for this member.
type leadership struct {
	leader      cluster.ID
	leaderSince time.Duration
	// leaderIsEtcd is set while the leader is not known to run cairn.
	leaderIsEtcd bool
	leadTerm     uint64
	// the last term that this member led in and had applied everything before
	actingTerm uint64
	// the last term whose first entry is applied
	appliedTerm uint64
	won         time.Duration // when this member last came to lead
	everWon     bool
	members     members
	transfers   []transfer
	newTerm     bool // the tasks of a leader have not run in this term
}

// members is what the table of members says of this one.
type members struct {
	alone     bool
	onlyVoter bool
	learner   bool
	voters    int
	removed   bool
}

// acts reports whether this member leads and has applied what was committed before its term.
func (r *Replica) acts() bool { return r.leadTerm != 0 && r.actingTerm == r.leadTerm }

func (r *Replica) leaderChanged(now time.Duration, n node.Notice) {
	old := r.leader
	r.leader = n.Leader
	r.leadTerm = 0
	r.newTerm = false
	if n.Leader != 0 && n.Leader != old {
		r.leaderSince = now
	}
	if n.Leader == r.cfg.ID {
		r.leadTerm = n.Term
		r.won, r.everWon = now, true
	}
	r.event(&LeaderChanged{Leader: n.Leader, Term: n.Term, New: n.Leader != 0 && n.Leader != old})
	r.leaderIsEtcd = n.Leader != 0 && !r.roster().RunsCairn(n.Leader)
	r.dropLeaseRounds()
	r.transfersDone()
	r.publish(now)
}

// watchLeader suspects a silent leader. Beside an etcd, an election makes calls fail, so the
// election timeout decides.
func (r *Replica) watchLeader(now time.Duration) {
	allowed := !r.leaderIsEtcd && !r.roster().BesideEtcd()
	if silence := r.node.WatchLeader(now, allowed); silence > 0 {
		r.event(&LeaderSuspected{Leader: r.leader, Silence: silence})
	}
}

// termBegan tells that the first entry of a term is applied, and with it all that earlier terms
// committed.
func (r *Replica) termBegan(now time.Duration, term uint64) {
	r.runLeaseClock(now)
	if term == r.leadTerm {
		r.actingTerm = term
		r.event(&LeaderActs{Term: term})
		r.newTerm = true
	}
	if sabotage.On(r.cfg.Sabotage.ProposeTwice) {
		term++
	}
	r.appliedTerm = term
	r.deliver(r.shared.NewTerm(term, nil))
}

// membersChanged takes note of the members as of the present view.
func (r *Replica) membersChanged() {
	v := r.view.Cluster
	all, voters := v.Members(), v.ConfState().GetVoters()
	was := r.members.removed
	me, _ := v.Member(r.cfg.ID)
	r.members = members{
		alone:     len(all) == 1 && all[0].ID == r.cfg.ID,
		onlyVoter: len(voters) == 1 && voters[0] == uint64(r.cfg.ID),
		learner:   me.IsLearner,
		voters:    len(voters),
		removed:   v.Removed(r.cfg.ID),
	}
	r.pending.Members = all
	if r.members.removed && !was {
		r.event(&Left{})
	}
}

// cutOff is Status.CutOff as of now.
func (r *Replica) cutOff() error {
	s := r.status()
	return s.CutOff()
}

func (r *Replica) status() Status {
	verdict := r.judging.verdict.Verdict
	verdict.Quarantined = r.quarantined() // also before the first Work
	verdict.Unconfirmed = r.view.Corrupt(r.cfg.ID) && !r.checker.Cleared()
	return Status{
		Term:        r.node.Term(),
		Leader:      r.leader,
		LeaderSince: r.leaderSince,
		LeadTerm:    r.leadTerm,
		Acts:        r.acts(),
		OnlyVoter:   r.acts() && r.members.onlyVoter,
		Alone:       r.members.alone,
		Guest:       r.members.learner && r.roster().Guest(),
		SparesEtcd:  r.roster().SparesEtcd(),
		Damaged:     r.damage.found || r.checker.Differs(),
		Failure:     r.failure(),
		Health:      r.judging.refusing,
		Verdict:     verdict,

		BadData:      verdict.Quarantined || r.checker.Differs() || r.view.Corrupt(r.cfg.ID),
		Incomparable: r.checker.Incomparable(),
	}
}

// publishStatus shows other goroutines what the loop has decided. It comes before the messages of
// the same Work leave this member.
func (r *Replica) publishStatus() {
	if s := r.status(); s != *r.shared.status.Load() {
		r.shared.status.Store(new(s)) // with &s, each call would allocate
	}
	r.shared.committed.Store(r.node.Status().Commit)
	bad := &r.cfg.Sabotage
	r.shared.local.Store(r.node.KnowsAll() && (r.damage.halted == nil || r.acts()) ||
		sabotage.On(bad.LocalReads) && r.leadTerm != 0 ||
		sabotage.On(bad.SoleReads) && r.acts() && r.members.onlyVoter)
}

func (r *Replica) electionTimeout() time.Duration {
	return r.cfg.Tick * time.Duration(r.cfg.ElectionTicks)
}

// timeoutError is the error for a command that was made at a moment and had no effect in time
// (v3-grpc.md section 3.5).
func (r *Replica) timeoutError(since time.Duration) error {
	timeout := 2 * r.electionTimeout()
	if r.everWon && since < r.won && since > r.won-timeout {
		return wire.ErrTimeoutDueToLeaderFail
	}
	switch {
	case r.leadTerm != 0:
		if !r.roster().ConnectedToQuorum(since) {
			return wire.ErrTimeoutDueToConnectionLost
		}
	case r.leader != 0 && r.cutOff() == nil:
		if !r.roster().Connected(r.leader, since) {
			return wire.ErrTimeoutDueToConnectionLost
		}
	}
	return wire.ErrTimeout
}
