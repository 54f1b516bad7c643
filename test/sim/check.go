package sim

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// checkRecovered checks the state that a member has recovered from its disk.
func (m *member) checkRecovered(rec *wal.Recovered) {
	if at := m.machine.Applied(); at < m.flushed {
		fail("applied index",
			"%v: the applied index went back from %d, which was durable, to %d", m, m.flushed,
			at)
	}
	if rec.Metadata.NodeID != uint64(m.id.ID) {
		fail("boot", "%v: the log belongs to member %x", m, rec.Metadata.NodeID)
	}
	if !m.s.sabotage.Blind {
		m.promised.check(m, rec)
	}
}

// promises records what a member has told other members. Its disk must hold all of this after a
// crash.
type promises struct {
	term       uint64 // the highest term in a message
	votedTerm  uint64 // the last term in which the member gave its vote
	votedFor   uint64 // the member that got this vote
	ackedTerm  uint64 // the last term in which the member acknowledged entries
	ackedIndex uint64 // the highest index that it acknowledged in that term
}

// noteSent records a message that has left the member.
func (p *promises) noteSent(msg *raftpb.Message) {
	term := msg.GetTerm()
	switch {
	case msg.GetType() == raftpb.MsgVoteResp && !msg.GetReject():
		p.votedTerm, p.votedFor = term, msg.GetTo()
	case msg.GetType() == raftpb.MsgAppResp && !msg.GetReject():
		if term != p.ackedTerm {
			p.ackedTerm, p.ackedIndex = term, 0
		}
		p.ackedIndex = max(p.ackedIndex, msg.GetIndex())
	case msg.GetType() == raftpb.MsgApp:
	default:
		return
	}
	p.term = max(p.term, term)
}

// check compares the promises with the state that the member has recovered from its disk.
func (p *promises) check(m *member, rec *wal.Recovered) {
	term := rec.HardState.GetTerm()
	vote := rec.HardState.GetVote()
	last := rec.Start.Index + uint64(len(rec.Entries))
	switch {
	case term < p.term:
		fail("promises", "%v has term %d on its disk, but it sent a message in term %d", m, term,
			p.term)
	case term == p.votedTerm && vote != p.votedFor:
		fail("promises", "%v voted for %v in term %d, but its disk has a vote for %v", m,
			m.s.name(cluster.ID(p.votedFor)), term, m.s.name(cluster.ID(vote)))
	case term == p.ackedTerm && last < p.ackedIndex:
		fail("promises", "%v acknowledged entries up to %d, but its disk ends at entry %d", m,
			p.ackedIndex, last)
	}
}

// stepDownTimeout is how long a leader may keep leading when it cannot do its work.
const stepDownTimeout = 1500 * time.Millisecond

// checkStepsDown checks that a leader steps down in time when it hears from no quorum, or when its
// disk does not answer.
func (m *member) checkStepsDown() {
	m.measureQuorum()
	now := m.w.now
	if m.leadTerm == 0 || len(m.conf.GetVoters()) == 1 || now-m.resumed < stepDownTimeout ||
		now-m.led < stepDownTimeout || now-m.confSince < stepDownTimeout {
		return
	}
	// If a quorum is slow, too, no other leader would be better.
	limit := stepDownTimeout + max(0, 2*m.quorumTook-time.Second)
	if since := m.behindWithWriting(); since > 0 && now-since > limit {
		fail("leader gives up", "%v still leads, but the others committed its pending write %v ago",
			m,
			now-since)
	}
	heard := 0
	for _, v := range m.conf.GetVoters() {
		if cluster.ID(v) == m.id.ID || now-m.heard[v] < stepDownTimeout {
			heard++
		}
	}
	if n := len(m.conf.GetVoters()); heard <= n/2 {
		fail("leader gives up",
			"%v still leads, but heard from only %d of %d voters in the last %v", m, heard, n,
			stepDownTimeout)
	}
}

// checkFailed checks that a member that cannot write any more accepts no further entries. Entries
// that were on their way to the log may still arrive.
func (m *member) checkFailed() {
	switch {
	case !m.failed || m.w.now-max(m.failedSince, m.stallUntil) < time.Second:
		m.lastEntryAfterFailure = 0
	case m.lastEntryAfterFailure == 0:
		m.lastEntryAfterFailure = m.entries
	case m.entries > m.lastEntryAfterFailure:
		fail("bounds", "%v failed at %v, but accepts entry %d", m, m.failedSince, m.entries)
	}
}

// behindWithWriting returns since when, during the present write of this member's log, the cluster
// has committed entries that wait for that log. It returns 0 if there are none.
func (m *member) behindWithWriting() time.Duration {
	if m.inProgress == nil {
		return 0
	}
	if m.aheadSince > 0 {
		return m.aheadSince
	}
	for _, j := range slices.Concat(m.inProgress, m.jobs) {
		if n := len(j.Entries); n > 0 && j.Entries[n-1].GetIndex() <= m.shared.Committed() {
			m.aheadSince = m.w.now
		}
	}
	return m.aheadSince
}

// converged reports whether all members are up, agree on the leader and have applied all entries.
// If not, it also returns the reason.
func (s *system) converged() (bool, string) {
	t := s.truth
	end := t.machine.Applied()
	l := s.leader()
	if l == nil || !l.isActingLeader() {
		return false, "there is no leader"
	}
	if len(t.machine.View().Alarms) > 0 || s.spoilt() != nil {
		return false, "there is an alarm, or a member has to be healed"
	}
	for _, m := range s.present() {
		switch {
		case !m.up || m.failed || m.stopping:
			return false, m.String() + " is down"
		case m.machine.Applied() != end || m.notified != end:
			return false, fmt.Sprintf("%v has applied %d of %d", m, m.machine.Applied(), end)
		case m.lead != l.id.ID:
			return false, m.String() + " does not know the leader"
		}
	}
	return true, ""
}

func (s *system) endFaults() {
	s.w.note("all faults end")
	s.settling = true
	s.net.heal()
	for _, m := range s.members {
		m.stallUntil = min(m.stallUntil, s.w.now)
		if m.up {
			m.fs.Clear()
			if !m.failed { // else it restarts soon, with a database that works
				m.databaseFailed, m.unreadable = false, false
			}
			m.crashAfter = noMessage
			if m.paused > s.w.now {
				m.paused = s.w.now
				s.w.after(0, m.resume)
			}
		}
	}
}

// settle ends all faults and the clients' work. The cluster then has to recover within maxSettle.
func (s *system) settle() {
	s.endFaults()
	s.run(minSettle)
	s.awaitConverged()
	s.finalReads()
	s.checkTreeEnds()
	// A member whose disk had failed may have come back just now. The leader could end no lease
	// without it.
	s.until(2*revokeSlack, func() bool { return s.overdueLease() == nil })
	s.awaitConverged() // a lease may have expired since the last call
	for _, x := range s.watches {
		x.finish()
	}
	for _, x := range s.waiters {
		x.finish()
	}
	s.checkLeasesEnd()
}

func (s *system) awaitConverged() {
	why := ""
	if !s.until(maxSettle, func() (ok bool) { ok, why = s.converged(); return ok }) {
		fail("recovery", "%v after the last fault the cluster has not recovered: %s",
			minSettle+maxSettle, why)
	}
}

// finishCompactions takes the steps that the simulated members have left.
func (s *system) finishCompactions() {
	for _, m := range s.present() {
		if m.up {
			compactAll(m.machine)
		}
	}
}

// checkReplay applies the whole log to an empty machine, in batches of other sizes, and compares
// the result with all members. They must have finished their compactions.
func (s *system) checkReplay() {
	if ok, why := s.converged(); !ok {
		fail("recovery", "%s", why)
	}
	eng := mem.New()
	fresh, err := machine.Open(s.machineConfig(), eng)
	must(err)
	var eff machine.Effects
	entries := s.truth.entries()
	var base []byte
	for baseAt := uint64(s.w.rng.IntN(len(entries))); len(entries) > 0; {
		n := min(len(entries), 1+s.w.rng.IntN(50))
		if base == nil && fresh.Applied()+uint64(n) > baseAt {
			base = baseOf(eng)
		}
		must(fresh.Apply(entries[:n], &eff))
		eff.Reset()
		entries = entries[n:]
	}
	compactAll(fresh)
	s.checkArchive(base, eng)
	want := dump(eng)
	for _, m := range s.present() {
		if dump(m.machine.Engine()) != want {
			fail("state", "%v: replaying the log gives another state: %s", m,
				difference(m.machine.Engine(), eng))
		}
	}
}
