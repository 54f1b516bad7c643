package node

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Raft knows only the entries in memory. For a member that needs older ones, it asks for a
// snapshot, and waits until the member has reached the entries in memory. The node brings the
// member there with entries from the disk if it can. See docs/decisions/log.md#catching-up.

const (
	// ReadBytes and readEntries limit one read of the log on the disk.
	ReadBytes   = 4 << 20
	readEntries = 8192

	// A catch-up ends after catchUpSilence election timeouts without a step. If the member has
	// reached the entries in memory, it ends after catchUpGrace.
	catchUpSilence = 60
	catchUpGrace   = 3
	// Entries count as lost after maxPatience election timeouts at the latest.
	maxPatience = 16

	// entryOverhead is about the memory that an entry needs beside its data, in bytes.
	entryOverhead = 128
)

// DiskLog is the log on the disk. wal.Log is one.
type DiskLog interface {
	Term(index uint64) (uint64, error)
	Entries(first, last uint64, maxBytes int) ([]*raftpb.Entry, error)
}

// LogRead asks for applied entries that are not in memory any more.
type LogRead struct {
	To      cluster.ID // the member that needs them
	after   Position
	last    uint64
	bytes   int
	entries []*raftpb.Entry // nil if they cannot be read
	// fromStart tells that the member has no entry, and that all entries are recent.
	fromStart bool
}

// Do reads the entries. Any goroutine may call it. After an error, the member gets a snapshot.
func (q *LogRead) Do(log DiskLog) (err error) {
	if !q.fromStart {
		q.after.Term, err = log.Term(q.after.Index)
	}
	if err == nil {
		q.entries, err = log.Entries(q.after.Index+1, q.last, q.bytes)
		q.entries = cluster.FromOldLog(q.entries)
	}
	return err
}

// catchUp is a member that has fallen behind the entries in memory.
type catchUp struct {
	id      uint64
	term    uint64 // in which this member leads
	step    catchUpStep
	since   time.Duration // when the step began
	sent    time.Duration // of awaitAnswer: when the last message was sent
	awaited uint64        // of awaitAnswer: the index that the answer must reach
	read    *LogRead      // of readLog
	// slowness is about the time that entries need to reach the member and its disk.
	slowness time.Duration
	// onlyRecent is set until the first step: a member that needs older entries gets a snapshot.
	onlyRecent bool
}

type catchUpStep int

const (
	awaitAnswer  catchUpStep = iota // the member has to say how far it is
	readLog                         // the caller reads the next entries
	sendSnapshot                    // the caller sends a snapshot
	leaveToRaft                     // raft sends entries, but the member may fall behind again
)

// CatchingUp reports whether another member needs old entries, now or after its snapshot.
func (n *Node) CatchingUp() bool { return len(n.catchUps) > 0 }

// FarBehind reports whether a member catches up, and has not reached the entries in memory.
func (n *Node) FarBehind(id cluster.ID) bool {
	match, _, _ := n.Progress(id)
	return n.catchUpOf(uint64(id)) != nil && match < n.trimmed
}

// PreferEntries tells whether the state is so large that the entries on the disk are cheaper than a
// snapshot. If it is not, a member gets only recent ones, and those after a snapshot.
func (n *Node) PreferEntries(prefer bool) { n.preferEntries = prefer }

// catchUpOf returns nil if the member has no catch-up in the present term.
func (n *Node) catchUpOf(id uint64) *catchUp {
	for _, c := range n.catchUps {
		if c.id == id && c.term == n.Term() {
			return c
		}
	}
	return nil
}

func (n *Node) beginStep(c *catchUp, step catchUpStep) {
	c.step, c.since, c.read = step, n.now, nil
	c.onlyRecent = c.onlyRecent && step == awaitAnswer
}

// fellBehind handles raft's request for a snapshot.
func (n *Node) fellBehind(id uint64) {
	if _, waits := n.raftWaitsFor(id); !waits {
		return // the request is outdated
	}
	c := n.catchUpOf(id)
	if c == nil {
		c = &catchUp{id: id, term: n.Term(), onlyRecent: !n.preferEntries && !n.quarantined}
		n.catchUps = append(n.catchUps, c)
		if c.onlyRecent && n.recent.after >= n.trimmed { // raft has offered all recent entries
			n.askForSnapshot(c)
			return
		}
	}
	n.beginStep(c, awaitAnswer)
	n.askHowFar(c)
}

// raftWaitsFor reports whether this member leads, and raft sends no entries to a member until that
// has caught up. The member is known to have the entries up to match.
func (n *Node) raftWaitsFor(id uint64) (match uint64, waits bool) {
	n.raw.WithProgress(func(other uint64, _ raft.ProgressType, pr tracker.Progress) {
		if other == id { // raft resets the state when it stops leading
			match, waits = pr.Match, pr.State == tracker.StateSnapshot
		}
	})
	return match, waits
}

// askHowFar sends no entries after index 0. Raft answers that with its commit index.
func (n *Node) askHowFar(c *catchUp) { n.sendOld(c, Position{}, nil) }

func (n *Node) sendOld(c *catchUp, after Position, entries []*raftpb.Entry) {
	c.sent, c.awaited = n.now, after.Index+uint64(len(entries))
	m := n.send(raftpb.MsgApp, c.id, c.term)
	m.Index, m.LogTerm, m.Entries, m.Commit = &after.Index, &after.Term, entries, new(c.awaited)
}

// continueCatchUp takes the next step after raft has handled a member's answer to entries.
func (n *Node) continueCatchUp(m *raftpb.Message) {
	c := n.catchUpOf(m.GetFrom())
	if c == nil || c.step != awaitAnswer || m.GetTerm() != c.term || m.GetReject() ||
		m.GetIndex() < c.awaited {
		return
	}
	switch match, waits := n.raftWaitsFor(c.id); {
	case !waits || match >= n.trimmed:
		n.handBack(c)
	case match < n.forgotten, c.onlyRecent && !n.quarantined && match < n.recent.after:
		n.askForSnapshot(c)
	default:
		bytes := maxMessageBytes // a slow link must carry the message before its write times out
		if c.awaited > 0 {
			if c.slowness = n.now - c.sent; c.slowness <= n.cfg.Tick {
				bytes = ReadBytes
			}
		}
		n.beginStep(c, readLog)
		c.read = &LogRead{To: cluster.ID(c.id), after: Position{Index: match},
			last: min(n.applied, match+readEntries), bytes: bytes,
			fromStart: match == 0 && n.recent.after == 0}
		n.logReads = append(n.logReads, c.read)
	}
}

// handBack lets raft go on after the last entry that the member is known to have.
func (n *Node) handBack(c *catchUp) {
	n.beginStep(c, leaveToRaft)
	n.raw.ReportSnapshot(c.id, raft.SnapshotFailure) // raft ignores it unless it waits
}

// LogWasRead reports that Do has returned.
func (n *Node) LogWasRead(q *LogRead) {
	c := n.catchUpOf(uint64(q.To))
	if c == nil || c.read != q {
		return
	}
	switch _, waits := n.raftWaitsFor(c.id); {
	case !waits:
		n.handBack(c)
	case q.entries == nil:
		n.askForSnapshot(c)
	default:
		n.beginStep(c, awaitAnswer)
		n.sendOld(c, q.after, q.entries)
	}
}

func (n *Node) askForSnapshot(c *catchUp) {
	if n.quarantined {
		n.beginStep(c, awaitAnswer) // tickCatchUps tries again
		return
	}
	n.beginStep(c, sendSnapshot)
	m := n.message(raftpb.MsgSnap, c.id, c.term)
	m.Snapshot, _ = storage{n.log, n}.Snapshot() // it has worked for raft
	n.snapshots = append(n.snapshots, m)
}

// SnapshotSent reports whether a snapshot has arrived at a member.
func (n *Node) SnapshotSent(id cluster.ID, ok bool) {
	switch c := n.catchUpOf(uint64(id)); {
	case c == nil || c.step != sendSnapshot:
	case ok:
		n.beginStep(c, leaveToRaft)
		n.raw.ReportSnapshot(c.id, raft.SnapshotFinish)
	default:
		n.handBack(c)
		n.catchUps = slices.DeleteFunc(n.catchUps, func(x *catchUp) bool { return x == c })
	}
}

// tickCatchUps asks members again that have not answered, and ends catch-ups.
func (n *Node) tickCatchUps() {
	_ = n.Trim() // a member may have caught up since the last write; its next caller gets an error
	n.catchUps = slices.DeleteFunc(n.catchUps, func(c *catchUp) bool {
		match, _, member := n.Progress(cluster.ID(c.id))
		_, waits := n.raftWaitsFor(c.id)
		switch timeouts := (n.now - c.since) / n.electionTimeout(); {
		case !member || c.term != n.Term():
			return true
		case c.step == sendSnapshot || c.step == readLog: // the caller reports their end
		case timeouts >= catchUpSilence || timeouts >= catchUpGrace && match >= n.trimmed:
			n.handBack(c)
			return true
		case c.step == awaitAnswer && waits && n.now-c.sent >= n.patience(c):
			if c.awaited > 0 {
				c.slowness = n.now - c.sent
			}
			n.askHowFar(c)
		}
		return false
	})
}

// patience returns how long to wait for an answer. It doubles with each loss of entries: on a slow
// link, copies of them would delay each other.
func (n *Node) patience(c *catchUp) time.Duration {
	least := n.electionTimeout() / 2
	if c.awaited == 0 {
		return least
	}
	return min(max(2*c.slowness, least), maxPatience*n.electionTimeout())
}

// mustDropEntries reports whether a message brings entries while too many others wait for the
// applier. The leader sends dropped entries again.
func (n *Node) mustDropEntries(m *raftpb.Message) bool {
	count, limit := uint64(len(m.Entries)), int(n.cfg.Memory.UnappliedEntries())
	if m.GetIndex()+count > m.GetCommit() {
		limit *= 2 // a write may wait for these entries
	}
	return count > 0 && n.applying > 0 &&
		n.unappliedBytes+int(n.appended-n.applied)*entryOverhead > limit
}
