package node

import (
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	// maxCatchUpBytes limits the entries in memory while members catch up.
	maxCatchUpBytes = 1 << 30
	// entryOverhead is about the memory that an entry needs beside its data, in bytes.
	entryOverhead = 128
	// A member that has its snapshot may be silent for so many election timeouts.
	catchUpSilence = 60
)

// catchUp is a member that gets a snapshot, or the entries after it. The leader keeps these
// entries. Otherwise a long transfer would end behind the log, and so would each further one.
type catchUp struct {
	id    cluster.ID
	index uint64 // the member needs the entries after it
	sent  bool   // the snapshot has arrived
}

func (n *Node) beginCatchUp(id cluster.ID, index uint64) {
	n.endCatchUp(id)
	n.catchUps = append(n.catchUps, catchUp{id: id, index: index})
}

func (n *Node) endCatchUp(id cluster.ID) {
	n.catchUps = slices.DeleteFunc(n.catchUps, func(c catchUp) bool { return c.id == id })
}

// SnapshotSent reports to raft whether a snapshot has arrived at a member.
func (n *Node) SnapshotSent(id cluster.ID, ok bool) {
	if !ok {
		n.endCatchUp(id)
		n.raw.ReportSnapshot(uint64(id), raft.SnapshotFailure)
		return
	}
	if i := slices.IndexFunc(n.catchUps, func(c catchUp) bool { return c.id == id }); i >= 0 {
		n.catchUps[i].sent = true
	}
	n.raw.ReportSnapshot(uint64(id), raft.SnapshotFinish)
}

// spareCatchUps lowers the index up to which Trim removes entries, for members that catch up.
func (n *Node) spareCatchUps(to uint64, stateBytes int64) uint64 {
	count := n.applied - n.trimmed
	// A new snapshot is cheaper than entries that are larger than the state.
	limit := min(2*maxKeptBytes+stateBytes, maxCatchUpBytes)
	if int64(n.keptBytes)+int64(count)*entryOverhead > limit {
		n.catchUps = nil
	}
	spared := to
	n.catchUps = slices.DeleteFunc(n.catchUps, func(c catchUp) bool {
		match, _, ok := n.Progress(c.id)
		has := max(match, c.index)
		silence := n.now - n.quorumContact.lastHeard[uint64(c.id)]
		gone := !ok || c.sent && silence > catchUpSilence*n.electionTimeout()
		caughtUp := match >= max(to, c.index) && (n.keptBytes <= maxKeptBytes || n.isRecent(match))
		if gone || caughtUp || has < n.trimmed {
			return true
		}
		spared = min(spared, has)
		return false
	})
	if spared < to && spared-n.trimmed < count/8 {
		return n.trimmed // not worth it: raft copies the list of all entries that stay
	}
	return spared
}

// isRecent reports whether few bytes were applied after an index. Trim keeps these entries also
// when it halves the log, which leaves about half of maxKeptBytes.
func (n *Node) isRecent(index uint64) bool {
	if index >= n.applied {
		return true
	}
	after, err := n.log.Entries(index+1, n.applied+1, maxKeptBytes/4)
	return err == nil && uint64(len(after)) == n.applied-index
}
