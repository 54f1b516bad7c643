package node

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
)

// A round asks the leader for a read index, and must begin after its reads have come. Between near
// members, one round at a time costs the least CPU. Between distant ones, a read would then wait
// for the rest of a round and for its own. So rounds overlap if even the quickest one has taken
// longer than minReadGap. The last one would not do: under load, near members are that slow, too.
const (
	minReadGap = 2 * time.Millisecond
	// readOverlap is about the number of rounds that begin during one round trip.
	readOverlap = 8
)

// ReadsDone says that the Count oldest reads may be answered once the machine has applied Index.
type ReadsDone struct {
	Count int
	Index uint64
}

// reads are the linearizable reads that have no read index yet.
type reads struct {
	waiting int // reads that are in no round
	// rounds are under way, the oldest first. The gaps between them grow with the age of the oldest
	// one, so a day without a response leaves fewer than 200.
	rounds   []readRound
	lastID   uint64        // of the newest round; the IDs of the rounds follow each other
	quickest time.Duration // of the rounds with this leader and these members; 0 before the first
	sent     time.Duration // when raft was last asked
	delayed  bool          // the newest round waits until canAnswerReads holds
	again    bool          // the last Drain has asked raft again
	paired   bool          // the leader has answered without heartbeats, so quickest has none

	pairsAllowed bool // see AllowPairReads
}

type readRound struct {
	count int
	began time.Duration
}

func (r *reads) forgetDistance() { r.quickest, r.paired = 0, false }

// due returns when the next round may begin.
func (r *reads) due() time.Duration {
	if len(r.rounds) == 0 {
		return 0
	}
	if r.quickest <= minReadGap {
		return math.MaxInt64
	}
	oldest, newest := r.rounds[0].began, r.rounds[len(r.rounds)-1].began
	return newest + max(minReadGap, (newest-oldest)/readOverlap)
}

// confirm ends the round that has the given context, and returns how many reads that frees. The
// reads of earlier rounds came before it began, so its index is also right for them.
func (r *reads) confirm(now time.Duration, context []byte) (count int) {
	if len(context) != 8 {
		return 0
	}
	later := r.lastID - binary.BigEndian.Uint64(context)
	if later >= uint64(len(r.rounds)) {
		return 0
	}
	ended := len(r.rounds) - int(later)
	took := max(1, now-r.rounds[ended-1].began)
	r.quickest = min(took, cmp.Or(r.quickest, took))
	for _, round := range r.rounds[:ended] {
		count += round.count
	}
	r.rounds = slices.Delete(r.rounds, 0, ended)
	return count
}

// Read requests the index that a linearizable read has to wait for.
func (n *Node) Read() { n.reads.waiting++ }

// ReadsDue returns when Drain will begin a round, if reads wait for that.
func (n *Node) ReadsDue() (at time.Duration, wait bool) {
	return n.reads.due(), n.reads.waiting > 0
}

// QuickestTrip returns the time of the quickest way to the present leader, to its quorum and back,
// or 0. A write takes that way.
func (n *Node) QuickestTrip() time.Duration {
	if n.reads.paired {
		return 2 * n.reads.quickest // the leader's quorum is no further away than this member
	}
	return n.reads.quickest
}

// beginReads begins a round for the reads that wait, if one is due.
func (n *Node) beginReads(now time.Duration) {
	r := &n.reads
	r.again = false
	if r.waiting > 0 && now >= r.due() {
		r.rounds = append(r.rounds, readRound{count: r.waiting, began: now})
		r.waiting = 0
		r.lastID++
		n.sendRead()
	} else if r.delayed {
		n.sendRead()
	}
}

// sendRead asks raft for the index of the newest round.
func (n *Node) sendRead() {
	n.reads.sent = n.now
	if n.reads.delayed = !n.canAnswerReads(); !n.reads.delayed {
		n.raw.ReadIndex(binary.BigEndian.AppendUint64(nil, n.reads.lastID))
	}
}

// canAnswerReads reports whether this member's commit index covers every acknowledged write. A sole
// voter answers reads without asking other members. Directly after a restart its commit index may
// be too low: it is not synced on its own. So the sole voter first has to commit an entry of its
// own term. With several voters, raft checks this itself.
func (n *Node) canAnswerReads() bool {
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StateLeader || !n.sole() {
		return true
	}
	term, err := n.log.Term(s.GetCommit())
	return err == nil && term == s.GetTerm()
}
