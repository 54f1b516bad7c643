package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
)

// After a sign that the cluster can commit, the lease clock runs for clockCreditTicks, and at least
// for minClockCredit. So a late heartbeat does not stop it.
const (
	clockCreditTicks = 3
	minClockCredit   = 300 * time.Millisecond
)

// leaseClock measures the time that counts against leases (docs/decisions/leases.md#outages). It
// stops by itself, so it also stops while the process is frozen. It is never faster than the
// member's clock, so no lease ends earlier than its client was told.
type leaseClock struct {
	stopsAt    time.Duration // on the member's clock
	stoppedFor time.Duration // the sum of all stops that have ended
}

// at converts a time of the member's clock.
func (c *leaseClock) at(now time.Duration) time.Duration {
	return min(now, c.stopsAt) - c.stoppedFor
}

// run lets the clock run from now on, for the length of credit.
func (c *leaseClock) run(now, credit time.Duration) {
	c.stoppedFor = now - c.at(now)
	c.stopsAt = now + credit
}

// commitSigns is what a member has seen of the cluster's ability to commit.
type commitSigns struct {
	lastLook    time.Duration
	heardLeader bool          // since lastLook
	applied     uint64        // the applied index at lastLook
	progressAt  time.Duration // the last look at which entries were applied, or none were waiting
}

func (r *Replica) noteLeaderMessage(m *raftpb.Message) {
	if t := m.GetType(); m.GetFrom() == uint64(r.leader) &&
		(t == raftpb.MsgHeartbeat || t == raftpb.MsgApp) {
		r.commitSigns.heardLeader = true
	}
}

// tickLeaseClock keeps the lease clock running if the cluster can commit, as far as this member can
// see. Heartbeats alone do not show that: they go on while disks hang.
func (r *Replica) tickLeaseClock(now time.Duration) {
	s := &r.commitSigns
	if r.view.Applied != s.applied || r.writing == 0 && !r.node.HasUnapplied() {
		s.progressAt = now
	}
	contact := s.heardLeader && r.view.Term == r.node.Term() ||
		r.acts() && r.node.HeardQuorumSince(s.lastLook)
	stuck := now-s.progressAt > max(r.electionTimeout()/2, minClockCredit)
	s.lastLook, s.heardLeader, s.applied = now, false, r.view.Applied
	if contact && !stuck && r.failure() == nil || sabotage.On(r.cfg.Sabotage.CountOutages) {
		r.runLeaseClock(now)
	}
}

func (r *Replica) runLeaseClock(now time.Duration) {
	credit := max(clockCreditTicks*r.cfg.Tick, minClockCredit)
	r.shared.withDeadlines(func(d *Deadlines) { d.clock.run(now, credit) })
}

// LeaseClockStoppedFor returns how much of the time until now has not counted against leases.
func (s *Shared) LeaseClockStoppedFor(now time.Duration) (stopped time.Duration) {
	s.withDeadlines(func(d *Deadlines) { stopped = now - d.clock.at(now) })
	return stopped
}
