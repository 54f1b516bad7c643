package replica

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
)

const (
	// stallTime is for how long a write may be late before this member's log counts as stalled.
	stallTime = time.Second
	// A leader hands over if slowSamples writes in a row, over slowTime, were each durable here
	// slowWrite later than elsewhere. Quick writes do not reset the count if the next slow one
	// follows within slowWrite: a throttled disk is quick for a moment after each pause.
	slowWrite   = 80 * time.Millisecond
	slowTime    = 600 * time.Millisecond
	slowSamples = 3
	// rememberPace is for how long a slow write of a quorum counts.
	rememberPace = 10 * time.Second
)

// health is whether this member can do a leader's work.
type health struct {
	failed    *Failure
	logFailed bool
	closed    error // of Close, nil before
	corrupt   bool  // the cluster has found this member's data to be wrong
	stalled   bool  // the log does not answer

	paused      *Failure // the disk is full
	pausedUntil time.Duration
	damage      damage

	writes []write // under way, the oldest first
	slow   slowness
	pace   pace
}

// write is an append job under way.
type write struct {
	began time.Duration // only of a write with entries
	last  uint64        // its last entry, 0 if it has none
	// lateSince is since when this write is late, 0 if it is not. A write with entries is late once
	// the cluster has committed them without this member: that shows that the disk here is slower
	// than the others'. If all are slow, no other leader would be better. A write without entries
	// is late from its beginning: it is small, and no entry can show how fast the others are.
	lateSince time.Duration
}

// pace is the longest recent time that a quorum has needed for a write.
type pace struct {
	took  time.Duration
	until time.Duration
}

func (p *pace) measure(now time.Duration, writes []write) {
	if now >= p.until {
		p.took = 0
	}
	for _, w := range writes {
		if took := cmp.Or(w.lateSince, now) - w.began; w.last != 0 && took >= p.took {
			*p = pace{took, now + rememberPace}
		}
	}
}

// tolerance is how late a write may be if all disks are equally slow: it can wait for the write
// before it.
func (p *pace) tolerance() time.Duration { return 2 * p.took }

// slowness counts writes that were late one after the other.
type slowness struct {
	n     int
	since time.Duration // when the first one became late
	until time.Duration // when the last slow write was durable
	quick bool          // a write with entries was quick since then
}

// tooSlow counts a write that has become durable, and reports whether the leader should hand over.
func (s *slowness) tooSlow(now time.Duration, w write) bool {
	if w.lateSince == 0 || now-w.lateSince < slowWrite {
		s.quick = s.quick || w.last != 0
		return false
	}
	if s.quick && w.lateSince-s.until >= slowWrite {
		*s = slowness{}
	}
	s.until, s.quick = now, false
	if w.last == 0 {
		return false // the other disks may be as slow
	}
	if s.n == 0 {
		s.since = w.lateSince
	}
	if s.n++; s.n < slowSamples || now-s.since < slowTime {
		return false
	}
	*s = slowness{}
	return true
}

// mayLead tells raft whether this member may lead.
func (r *Replica) mayLead() {
	r.node.SetStalled(r.stalled || r.corrupt || r.failure() != nil)
}

// failure returns why this member cannot write now, nil if it can.
func (h *health) failure() *Failure { return cmp.Or(h.failed, h.damage.halted, h.paused) }

// standAside follows a new failure: another member has to lead, and to answer reads.
func (r *Replica) standAside() {
	r.mayLead()
	r.releaseAfterFailure()
	if err := r.cutOff(); err != nil {
		r.failReads(err)
	}
}

// mayWrite reports whether commands may go to raft. A halted follower still sends its alarm.
func (r *Replica) mayWrite() bool {
	return r.failed == nil && r.paused == nil && (r.damage.halted == nil || r.leadTerm == 0)
}

// takesEntries reports whether the member can use the entries or the snapshot of a message.
func (h *health) takesEntries(m *raftpb.Message) bool {
	return h.failed == nil && h.paused == nil &&
		(h.damage.halted == nil || m.GetType() == raftpb.MsgSnap)
}

// corruptOrNot takes note of the alarms: a member whose data is wrong does not lead.
func (r *Replica) corruptOrNot() {
	if bad := r.view.Corrupt(r.cfg.ID); bad != r.corrupt {
		r.corrupt = bad
		r.mayLead()
	}
}

func (r *Replica) writeBegan(now time.Duration, j *AppendJob) {
	w := write{lateSince: now}
	if n := len(j.Entries); n > 0 {
		w = write{began: now, last: j.Entries[n-1].GetIndex()}
	}
	r.writes = append(r.writes, w)
}

// otherWritesCommitted notes which writes the cluster has committed without this member.
func (r *Replica) otherWritesCommitted(now time.Duration) {
	if len(r.writes) == 0 {
		return
	}
	commit := r.node.Status().Commit
	for i := range r.writes {
		if w := &r.writes[i]; w.last != 0 && w.lateSince == 0 && w.last <= commit {
			w.lateSince = now
		}
	}
}

// written takes note that the oldest write is durable.
func (r *Replica) written(now time.Duration) {
	r.serving.logLate, r.serving.writeTicks = false, 0
	w := r.writes[0]
	r.writes = append(r.writes[:0], r.writes[1:]...)
	if len(r.writes) > 0 && r.writes[0].last == 0 {
		r.writes[0].lateSince = now // it has waited for the write before it until now
	}
	if r.stalled {
		r.stalled = false
		r.event(&LogRecovered{})
		r.mayLead()
	}
	if r.leadTerm == 0 || r.pace.tolerance() > stallTime || !r.slow.tooSlow(now, w) {
		return
	}
	if to := r.node.Successor(); to != 0 {
		r.event(&TransferStarted{To: to, Why: "the disk is slower than those of the other members"})
		r.node.Transfer(to)
	}
}

// watchDisk gives up leadership when the log does not answer while those of other members do.
func (r *Replica) watchDisk(now time.Duration) {
	r.pace.measure(now, r.writes)
	if r.stalled || len(r.writes) == 0 || sabotage.On(r.cfg.Sabotage.StalledLeaders) {
		return
	}
	if w := r.writes[0]; w.lateSince == 0 || now-w.lateSince < max(stallTime, r.pace.tolerance()) {
		return
	}
	r.stalled = true
	r.event(&LogStalled{Waiting: now - r.writes[0].lateSince})
	r.mayLead()
}
