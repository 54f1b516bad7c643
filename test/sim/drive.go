package sim

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// leading is what the checks know about leadership, from the replica's events.
type leading struct {
	lead     cluster.ID // the leader that this member knows, 0 if there is none
	leadTerm uint64     // the term in which this member leads, 0 if it does not lead
	// actingTerm is the last term in which it led and had applied all entries of earlier terms
	actingTerm uint64
	led        time.Duration            // when it last began to lead
	acted      time.Duration            // when it last became the acting leader
	resumed    time.Duration            // when the last pause ended
	heard      map[uint64]time.Duration // when each member last answered
	conf       *raftpb.ConfState        // the configuration that raft was last told
	confSince  time.Duration            // when raft was told
	// active tells since when each other member is connected, on this member's clock.
	active    map[cluster.ID]time.Duration
	peers     []replica.PeerState
	retiring  bool   // it was removed and stops soon
	removedAt uint64 // its applied index when it learned of the removal

	leaseClockStoppedFor time.Duration // at the last followLeaseClock
}

// isActingLeader reports whether the member leads and has applied all entries of earlier terms.
func (m *member) isActingLeader() bool { return m.leadTerm != 0 && m.actingTerm == m.leadTerm }

// alone reports whether this member is the only one, as of its applied state.
func (m *member) alone() bool {
	members := m.machine.View().Cluster.Members()
	return len(members) == 1 && members[0].ID == m.id.ID
}

// pump calls the replica's Work and carries out the result, as the loop of package host does.
func (m simulated) pump() error {
	now := m.local()
	m.observePeers(now)
	m.replica.Peers(m.peers)
	if now >= m.replica.NextTick() {
		m.replica.RefreshView(m.machine.View())
		m.replica.Tick(now, m.wall())
	}
	if err := m.replica.Work(now, &m.out); err != nil {
		return err
	}
	out := &m.out
	for _, e := range out.Events {
		m.observe(e)
	}
	m.send(out.Send)
	for _, msg := range out.Snapshots {
		to := m.s.member(msg.GetTo())
		msg, err := replica.SnapshotMessage(msg, m.machine.View(), !to.etcd())
		must(err)
		m.sendImage(msg, m.image(m.formFor(to)))
	}
	for _, q := range out.LogReads {
		m.readLog(q)
	}
	for _, j := range out.Apply {
		m.applyLater(j)
	}
	for _, j := range out.Append {
		if err := m.write(j); err != nil {
			return err
		}
	}
	answer(out.Answers)
	for _, index := range out.Discard {
		m.discard(index)
	}
	for _, q := range out.Ask {
		m.ask(q)
	}
	if out.Flush {
		m.later(m.w.span(5*time.Millisecond), m.flush)
	}
	if out.Measure {
		m.measure()
		_ = m.log.Prune(m.shared.OldLogBytes(m.machine.View())) // a host only warns
	}
	m.countProposals()
	m.arm()
	return nil
}

// send gives messages to the network. The member may lose power after one of them.
func (m *member) send(all []*raftpb.Message) {
	for _, msg := range all {
		m.s.net.message(m, msg)
		if msg.GetType() == m.crashAfter && !m.s.settling {
			panic(crashed{m})
		}
	}
}

// countProposals adds the replica's new counts of proposals to the report.
func (m *member) countProposals() {
	s := m.shared.Stats()
	m.s.rep.Kept += s.Kept - m.counted.Kept
	m.s.rep.Again += s.Again - m.counted.Again
	m.counted = s
}

// observePeers notes which other members are connected.
func (m *member) observePeers(now time.Duration) {
	m.peers = m.peers[:0]
	for _, x := range m.machine.View().Cluster.Members() {
		other := m.s.member(uint64(x.ID))
		if other == m {
			continue
		}
		p := replica.PeerState{ID: x.ID, Cairn: !other.etcd(), Etcd: other.etcd(),
			Active: other.up && m.s.net.connected(m, other)}
		if p.Cairn {
			p.Level = m.s.announcedLevel()
		}
		if !p.Active {
			delete(m.active, x.ID)
		} else if _, ok := m.active[x.ID]; !ok {
			m.active[x.ID] = now
		}
		p.ActiveSince = m.active[x.ID]
		m.peers = append(m.peers, p)
	}
}

// etcd reports whether the member handles forwarded proposals as etcd does: it ignores the term
// that a proposal belongs to, and forwards the proposal to the present leader.
func (m *member) etcd() bool { return m.s.plan.etcd && m.n == m.s.plan.etcdMember }

// observe records an event of the replica for the checks.
func (m *member) observe(e replica.Event) {
	line := replica.Describe(e)
	m.w.note("%v: %s", m, line)
	switch e := e.(type) {
	case *replica.LeaderChanged:
		m.truth().leads(m, e.Leader, e.Term)
		m.lead, m.leadTerm = e.Leader, 0
		if e.Leader == m.id.ID {
			m.leadTerm, m.led = e.Term, m.w.now
			m.s.rep.Elections++
			clear(m.asked)
		}
	case *replica.TransferStarted:
		m.s.handovers++
	case *replica.LeaderSuspected:
		m.s.rep.Suspicions++
	case *replica.LeaderActs:
		m.actingTerm, m.acted = e.Term, m.w.now
	case *replica.LeaseExpired:
		m.asked[e.ID] = true
	case *integrity.DataDiffers:
		if m.s.rep.Spoilt == 0 && m.s.misreader == nil {
			fail("corrupt", "%v reports different data, but the data is equal: %s", m, line)
		}
	case *replica.DataLost:
		fail("promises", "%v: %s", m, line)
	case *replica.StepProposed:
		m.s.fleet.checkStep(m, e.Step)
	case *replica.Left:
		m.retire()
	}
}

// onLoop runs f on the member's loop, after everything that was queued there before, and calls
// pump.
func (m *member) onLoop(f func()) {
	m.loopBusyUntil = max(m.loopBusyUntil, m.w.now+m.w.span(200*time.Microsecond))
	m.later(m.loopBusyUntil-m.w.now, func() error {
		f()
		return m.pump()
	})
}

// receive handles a raft message from another member.
func (m *member) receive(msg *raftpb.Message) error {
	switch msg.GetType() {
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		m.heard[msg.GetFrom()] = m.w.now
	case raftpb.MsgApp, raftpb.MsgHeartbeat:
		m.truth().leases.leaderHeard = m.w.now
	}
	if from := m.s.member(msg.GetFrom()); m.machine.View().Cluster.Removed(from.id.ID) {
		m.s.net.send(m, from, true, func() { from.enter(from.life, from.onRemoved) })
		return nil
	}
	return m.deliver(msg)
}

// onRemoved runs when another member reports that this one was removed from the cluster.
func (m *member) onRemoved() error {
	m.retire()
	return nil
}

// inspect checks the member's duties as a leader, and schedules the next check.
func (m *member) inspect() error {
	m.later(tick, m.inspect)
	m.checkStepsDown()
	m.checkRevokes()
	m.checkFailed()
	return nil
}

// ask sends a question of the replica to another member and returns the reply to the replica.
func (m *member) ask(q poll.Question) {
	life, answered := m.life, false
	reply := func(a poll.Reply) {
		if !answered {
			answered = true
			m.onLoop(func() { m.replica.Replied(m.local(), a) })
		}
	}
	to := m.s.member(uint64(q.To))
	if to == m {
		m.later(m.w.span(20*time.Millisecond), func() error { reply(m.reply(q)); return nil })
		return
	}
	m.s.net.send(m, to, true, func() {
		to.enter(to.life, func() error {
			a := to.reply(q)
			m.s.net.send(to, m, true, func() {
				m.enter(life, func() error { reply(a); return nil })
			})
			return nil
		})
	})
	m.later(time.Second, func() error {
		reply(poll.Reply{Question: q, Err: errNoAnswer})
		return nil
	})
}

// reply answers a question from another member.
func (m *member) reply(q poll.Question) poll.Reply {
	a := poll.Reply{Question: q, Version: serverVersion}
	switch q.Kind {
	case poll.AskHash, poll.AskReached:
		a.Hash, a.Err = m.hash(q.Rev, &q.CompactRev)
	case poll.AskDigest:
		a.Digest, a.Err = m.machine.View().DigestReport(q.Since, q.Index)
	}
	return a
}

// hash returns the hash of the keyspace at a revision, after the compaction at compacted.
func (m *member) hash(rev int64, compacted *int64) (machine.KVHash, error) {
	compute, err := m.machine.View().Hasher(rev, compacted)
	if err != nil {
		return machine.KVHash{}, err
	}
	records := m.machine.Engine().View()
	defer records.Release()
	return compute(records)
}
