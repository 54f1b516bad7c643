package sim

import (
	"syscall"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// fault is one kind of failure that a run can contain.
type fault struct {
	name  string
	often float64 // percentage of the seeds that use it
	alone bool    // a cluster of one member can have it
	hit   func(*system)
}

var allFaults = []fault{
	{"crash", 70, true, (*system).crashOne},
	{"kill", 50, true, (*system).killOne},
	{"crash at work", 60, true, (*system).armCrash},
	{"crash after an answer", 40, false, (*system).crashAfterAnswer},
	{"crash of the leader", 50, false, (*system).crashLeader},
	{"power loss", 40, true, (*system).powerLoss},
	{"isolation", 50, false, (*system).isolate},
	{"one way", 50, false, (*system).cutOneWay},
	{"pair", 40, false, (*system).cutPair},
	{"split", 40, false, (*system).split},
	{"bad network", 50, false, (*system).degradeNetwork},
	{"slow network", 40, false, (*system).slowDown},
	{"stall", 50, true, (*system).stall},
	{"pause", 50, true, (*system).pauseOne},
	{"clock jump", 30, true, (*system).jumpClock},
	{"false report", 40, false, (*system).falseReport},
	{"transfer", 40, false, (*system).transfer},
	{"restart", 40, true, (*system).restart},
	{"disk error", 30, true, (*system).failDisk},
	{"database error", 20, true, (*system).failDatabase},
	{"read error", 20, true, (*system).failReads},
	{"damaged disk", 40, true, (*system).damageDisk},
	{"wall clock jump", 30, true, (*system).jumpWallClock},
}

func faultNamed(name string) fault {
	for _, f := range allFaults {
		if f.name == name {
			return f
		}
	}
	panic("unknown fault: " + name)
}

// injectFaults causes a random fault and schedules the next one.
func (s *system) injectFaults() {
	if s.settling {
		return
	}
	s.w.after(s.w.between(s.plan.faultInterval/4, s.plan.faultInterval*2), s.injectFaults)
	pick(s.w, s.plan.faults).hit(s)
}

// faultTarget returns a running member for a fault; half of the time it returns the leader.
func (s *system) faultTarget() *member {
	if l := s.leader(); l != nil && s.w.chance(50) {
		return l
	}
	return s.randomMember(nil)
}

func (s *system) crashOne() {
	if m := s.faultTarget(); m != nil {
		m.cutPower()
	}
}

func (s *system) killOne() {
	if m := s.faultTarget(); m != nil && !m.retiring {
		m.kill()
	}
}

func (s *system) crashLeader() {
	if m := s.leader(); m != nil {
		m.cutPower()
	}
}

// cutPower crashes a member. It spares a removed member that the last voter still needs.
func (m *member) cutPower() {
	if !m.retiring || !m.neededForQuorum() {
		m.crash()
	}
}

// armCrash cuts a member's power in the middle of one of its next disk operations.
func (s *system) armCrash() {
	m := s.faultTarget()
	if m == nil || m.retiring {
		return
	}
	m.crashAtWork()
}

// crashAtWork cuts the member's power in the middle of one of its next disk operations.
func (m *member) crashAtWork() {
	op := pick(m.w, []vfstest.Op{vfstest.OpWrite, vfstest.OpSync, vfstest.OpRename,
		vfstest.OpCreate, vfstest.OpSyncDir})
	m.fs.Sleep(func(time.Duration) { panic(crashed{m}) })
	m.fs.Add(vfstest.Rule{Op: op, Skip: m.w.rng.IntN(6), Times: 1, Delay: 1})
	m.w.note("%v will lose power during a %v", m, op)
}

// crashAfterAnswer cuts a member's power directly after it has sent a chosen kind of message. The
// member restarts soon, and its disk must hold what the message has promised.
func (s *system) crashAfterAnswer() {
	if m := s.faultTarget(); m != nil && !m.retiring {
		m.crashAfter = pick(s.w, []raftpb.MessageType{raftpb.MsgVoteResp, raftpb.MsgVoteResp,
			raftpb.MsgAppResp, raftpb.MsgApp, raftpb.MsgReadIndex})
		s.w.note("%v will lose power after it sends a %v", m, m.crashAfter)
	}
}

func (s *system) powerLoss() {
	s.w.note("all members lose power")
	for _, m := range s.running() {
		m.cutPower()
	}
}

// cut cuts the links that which selects, for a while. what describes them in the trace.
func (s *system) cut(what string, d time.Duration, which func(from, to *member) bool) {
	s.rep.Cuts++
	s.w.note("links are cut for %v: %s", d, what)
	var cut [][2]*member
	for _, a := range s.members {
		for _, b := range s.members {
			if a != b && which(a, b) {
				s.net.link(a, b).cut++
				cut = append(cut, [2]*member{a, b})
			}
		}
	}
	s.w.after(d, func() {
		for _, c := range cut {
			if l := s.net.link(c[0], c[1]); l.cut > 0 {
				l.cut--
			}
		}
		s.w.note("links work again: %s", what)
	})
}

// faultDuration returns a random duration for a fault. Most faults are short.
func (s *system) faultDuration() time.Duration {
	if s.w.chance(50) {
		return s.w.between(50*time.Millisecond, time.Second)
	}
	return s.w.between(500*time.Millisecond, 6*time.Second)
}

func (s *system) isolate() {
	if v := s.faultTarget(); v != nil {
		s.cut(v.String()+" is isolated", s.faultDuration(), func(a, b *member) bool {
			return a == v || b == v
		})
	}
}

// cutOneWay cuts all links to a member or all links from it.
func (s *system) cutOneWay() {
	v := s.faultTarget()
	if v == nil {
		return
	}
	if s.w.chance(50) {
		s.cut("nothing reaches "+v.String(), s.faultDuration(), func(_, b *member) bool {
			return b == v
		})
	} else {
		s.cut("nothing arrives from "+v.String(), s.faultDuration(), func(a, _ *member) bool {
			return a == v
		})
	}
}

// cutPair cuts the link between two members in one direction or in both.
func (s *system) cutPair() {
	x, y := s.faultTarget(), s.randomMember(nil)
	if x == nil || x == y {
		return
	}
	both := s.w.chance(50)
	s.cut(x.String()+" and "+y.String(), s.faultDuration(), func(a, b *member) bool {
		return a == x && b == y || both && a == y && b == x
	})
}

func (s *system) split() {
	side := make([]bool, len(s.members))
	for i := range side {
		side[i] = s.w.chance(50)
	}
	s.cut("two halves", s.faultDuration(), func(a, b *member) bool {
		return side[a.n] != side[b.n]
	})
}

// degradeNetwork makes all links lose, repeat and reorder more messages for a while.
func (s *system) degradeNetwork() {
	old := s.net.quality
	s.net.quality.lose = s.w.rng.Float64() * 30
	s.net.quality.repeat = s.w.rng.Float64() * 20
	s.net.quality.disorder = s.w.rng.Float64() * 60
	s.w.note("the network loses, repeats and reorders more messages")
	s.w.after(s.faultDuration(), func() {
		if !s.settling {
			s.net.quality = old
		}
	})
}

func (s *system) slowDown() {
	s.net.slow = s.w.between(5*time.Millisecond, 250*time.Millisecond)
	s.w.note("the network delays messages by up to %v", s.net.slow)
	s.w.after(s.faultDuration(), func() { s.net.slow = 0 })
}

// stall makes a member's disk stop answering for a while.
func (s *system) stall() {
	if m := s.faultTarget(); m != nil {
		d := s.w.between(100*time.Millisecond, 4*time.Second)
		s.rep.Stalls++
		s.w.note("the disk of %v stalls for %v", m, d)
		m.stallUntil = max(m.stallUntil, s.w.now+d)
	}
}

func (s *system) pauseOne() {
	if m := s.faultTarget(); m != nil {
		d := s.w.between(50*time.Millisecond, 4*time.Second)
		s.rep.Pauses++
		s.w.note("%v pauses for %v", m, d)
		m.pause(d)
	}
}

func (s *system) jumpClock() {
	if m := s.faultTarget(); m != nil {
		d := s.w.between(100*time.Millisecond, 4*time.Second)
		s.rep.Jumps++
		s.w.note("the clock of %v jumps ahead by %v", m, d)
		m.jump(d)
		m.enter(m.life, m.pump)
	}
}

// falseReport tells a member that the leader is down, although it is up.
func (s *system) falseReport() {
	m, other := s.randomMember(nil), s.leader()
	if m != nil && other != nil && m != other {
		s.w.note("%v gets a false report that %v is down", m, other)
		m.enter(m.life, func() error { return m.down(other) })
	}
}

func (s *system) transfer() {
	if l := s.leader(); l != nil {
		to := s.randomMember(nil)
		s.rep.Transfers++
		s.w.note("%v has to transfer leadership to %v", l, to)
		l.enter(l.life, func() error { return l.moveLeader(to.id.ID) })
	}
}

// failDisk makes one of the next operations on a member's disk fail. If it belongs to the log, the
// content of the disk is then unknown, so the member writes no more until it restarts.
func (s *system) failDisk() {
	m := s.faultTarget()
	if m == nil || m.retiring || m.failed {
		return
	}
	op := pick(s.w, []vfstest.Op{vfstest.OpWrite, vfstest.OpSync, vfstest.OpCreate,
		vfstest.OpRename, vfstest.OpSyncDir,
		vfstest.OpOpen, vfstest.OpRead, vfstest.OpRemove, vfstest.OpMkdir})
	err := pick(s.w, []error{syscall.EIO, syscall.ENOSPC})
	m.fs.Add(vfstest.Rule{Op: op, Skip: s.w.rng.IntN(6), Times: 1, Err: err,
		Partial: s.w.chance(50)})
	s.w.note("the disk of %v will fail a %v: %v", m, op, err)
}

// failDatabase makes a member's database refuse all further batches.
func (s *system) failDatabase() {
	if m := s.faultTarget(); m != nil && !m.retiring && !m.failed {
		s.w.note("the database of %v will refuse all batches", m)
		m.databaseFailed = true
	}
}

// failReads makes a member's database unreadable.
func (s *system) failReads() {
	if m := s.faultTarget(); m != nil && !m.retiring && !m.failed {
		s.w.note("the database of %v cannot be read any more", m)
		m.unreadable = true
	}
}

// fail stops a member's writing after an error. log tells whether the log has failed, or else the
// database.
func (m *member) fail(log bool, err error) {
	if !m.failed {
		m.onLoop(func() { m.replica.Failed(log, err) })
		m.restartAfter(err)
	}
}

// restartAfter notes a failure. The member restarts after a while, as if an operator did it.
func (m *member) restartAfter(err error) {
	m.failed, m.failedSince = true, m.w.now
	m.s.rep.Failures++
	m.w.note("%v stops writing: %v", m, err)
	m.later(m.w.between(100*time.Millisecond, 5*time.Second), func() error {
		if m.w.chance(50) {
			m.crash() // a crash may lose data that was not synced
		} else {
			m.kill()
		}
		return nil
	})
}

// jumpWallClock moves a member's wall clock. Keys of the v2 API expire by the leader's wall clock.
func (s *system) jumpWallClock() {
	if m := s.faultTarget(); m != nil {
		d := s.w.between(-time.Minute, time.Minute)
		s.w.note("the wall clock of %v moves by %v", m, d)
		m.wallOffset += d
	}
}
