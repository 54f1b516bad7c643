package node

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// See docs/decisions/log.md#early-elections for these values.
const (
	leastPatience  = 35 // percent of the election timeout
	gapsOfPatience = 3  // a follower waits this many times the longest gap
	warmUp         = 5  // election timeouts in which a member only measures
	shortestWindow = 5 * time.Minute
	mostDoublings  = 8 // of the window
	forgiveAfter   = 7 * 24 * time.Hour
)

// suspicion is what a follower knows of the silence of its leader. A suspicion starts only a
// pre-vote, which members ignore while they trust the leader. So an election needs a majority.
type suspicion struct {
	gaps gaps
	from time.Duration // the end of the warm-up; 0 until a leader is known

	leader    uint64        // whom the member watches, 0 for nobody
	term      uint64        // of the last leader that it has watched
	heard     bool          // the leader has sent a message since the last WatchLeader
	lastHeard time.Duration // 0 before the first message
	due       time.Duration // the end of the patience; 0 if the election timeout decides

	suspect     uint64
	silentSince time.Duration
	returned    bool          // the suspect has sent a message since the last WatchLeader
	hideUntil   time.Duration // see reportLeader
}

// gaps has the longest gap between two heartbeats in this window of time, and in the one before.
type gaps struct {
	longest   time.Duration
	before    time.Duration
	began     time.Duration
	mistaken  time.Duration // when the last false suspicion has ended
	doublings int           // of the window, one for each false suspicion
}

func (g *gaps) age(now time.Duration) {
	if now-g.mistaken >= forgiveAfter {
		g.doublings = 0
	}
	if now-g.began >= shortestWindow<<g.doublings {
		g.longest, g.before, g.began = 0, g.longest, now
	}
}

// noteGap records a delay. It returns false for an outage, which no patience could have covered.
func (n *Node) noteGap(gap time.Duration) bool {
	if gap >= n.electionTimeout() {
		return false
	}
	g := &n.suspicion.gaps
	if gap >= n.patienceWithLeader() { // a false suspicion, also for a leader that has paused
		g.began, g.mistaken, g.doublings = n.now, n.now, min(g.doublings+1, mostDoublings)
	}
	g.longest = max(g.longest, gap)
	return true
}

// patienceWithLeader is how long a leader may be silent.
func (n *Node) patienceWithLeader() time.Duration {
	g := &n.suspicion.gaps
	return max(n.electionTimeout()*leastPatience/100,
		gapsOfPatience*max(n.cfg.Tick, g.longest, g.before))
}

// noteLateTick records a pause of this member. It could hear nobody then, and the machines of the
// other members probably have such pauses, too.
func (n *Node) noteLateTick(late time.Duration) {
	if s := &n.suspicion; s.from != 0 && !n.noteGap(n.cfg.Tick+late) {
		s.leader = 0
	}
}

func (s *suspicion) noteMessage(m *raftpb.Message) {
	if m.GetFrom() == s.suspect {
		s.returned = true
	}
	if t := m.GetType(); t != raftpb.MsgApp && t != raftpb.MsgHeartbeat || m.GetTerm() < s.term {
		return
	}
	if m.GetFrom() != s.leader || m.GetTerm() != s.term {
		s.leader, s.term, s.lastHeard = m.GetFrom(), m.GetTerm(), 0
	}
	s.heard, s.hideUntil = true, 0
}

// forget ends the watch over a member.
func (s *suspicion) forget(id uint64) {
	if s.leader == id {
		s.leader = 0
	}
	if s.suspect == id {
		s.suspect, s.hideUntil = 0, 0
	}
}

// measureGaps gives a time to the messages since its last call.
func (n *Node) measureGaps(now time.Duration) {
	s := &n.suspicion
	if s.from == 0 && n.lead != raft.None {
		s.from = now + warmUp*n.electionTimeout()
	}
	s.gaps.age(now)
	if s.returned {
		if s.suspect != 0 {
			n.noteGap(now - s.silentSince)
		}
		s.suspect, s.returned = 0, false
	}
	if s.heard {
		if s.lastHeard != 0 {
			n.noteGap(now - s.lastHeard)
		}
		s.lastHeard, s.heard = now, false
	}
}

// WatchLeader calls an early election if the leader is silent for much longer than usual. It then
// returns the length of the silence, and otherwise 0. If allowed is false, it only measures. Call
// it after Receive and Tick.
func (n *Node) WatchLeader(now time.Duration, allowed bool) time.Duration {
	if !n.cfg.SuspectEarly || !n.cfg.PreVote {
		return 0
	}
	n.measureGaps(now)
	s, timeout, patience := &n.suspicion, n.electionTimeout(), n.patienceWithLeader()
	s.due = 0
	if !allowed || s.leader == 0 || s.from == 0 || s.lastHeard < s.from || patience >= timeout {
		return 0
	}
	if due := s.lastHeard + patience; now < due {
		s.due = due
		return 0
	}
	leader := s.leader
	s.leader = 0
	if n.raw.BasicStatus().Lead != leader || !n.votes() || len(n.conf.GetVoters()) < 3 {
		return 0
	}
	n.Down(cluster.ID(leader))
	s.suspect, s.silentSince, s.hideUntil = leader, s.lastHeard, s.lastHeard+timeout
	return now - s.lastHeard
}

// reportLeader adds a notice if the leader has changed. A suspect still counts as the leader until
// the next term or the election timeout. So health checks and metrics do not show a suspicion that
// no majority shares.
func (n *Node) reportLeader(out *Output) {
	if s := &n.suspicion; n.lead == n.reported ||
		n.lead == raft.None && n.now < s.hideUntil && n.Term() == s.term {
		return
	}
	n.reported = n.lead
	out.Notices = append(out.Notices, Notice{Leader: cluster.ID(n.lead), Term: n.Term()})
}
