package node

import (
	"cmp"
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// A member that lacks only recent entries gets these, and no snapshot. Recent are the last
// KeepEntries applied entries, within Memory.AppliedEntries. Few of them stay in memory: the newest
// ones, and at a leader those that a member is still receiving. The others come from the disk.

// recentEntries tells which recent entries are only on the disk.
type recentEntries struct {
	after uint64 // the last entry that is not recent
	parts []trimmedPart
	bytes int // of parts
}

// trimmedPart is recent entries that have left the memory together.
type trimmedPart struct {
	last  uint64
	bytes int
}

// Trim removes applied entries from memory that no peer is likely to need soon.
func (n *Node) Trim() error {
	n.advanceRecent()
	if err := n.trimTo(n.recent.after); err != nil {
		return err
	}
	spare := cmp.Or(n.cfg.SpareBytes, n.cfg.Memory.SpareEntries())
	for int64(n.keptBytes) > spare {
		kept, before := n.applied-n.trimmed, n.keptBytes
		to := min(n.trimmed+kept/2, n.receivedByAll())
		if to <= n.trimmed+kept/4 { // each trim copies the list of the other entries
			return nil
		}
		if err := n.trimTo(to); err != nil {
			return err
		}
		n.recent.parts = append(n.recent.parts, trimmedPart{to, before - n.keptBytes})
		n.recent.bytes += before - n.keptBytes
	}
	return nil
}

// advanceRecent finds the entries that are too old or too many to be recent.
func (n *Node) advanceRecent() {
	r, keep, limit := &n.recent, n.cfg.KeepEntries, int(n.cfg.Memory.AppliedEntries())
	if n.onlyMember() {
		keep = 1
	}
	if n.applied >= keep+r.after+min(trimEvery, n.cfg.KeepEntries) {
		r.after = n.applied - keep
	}
	if n.keptBytes > limit {
		r.after = max(r.after, n.trimmed+(n.applied-n.trimmed)/2)
	}
	for len(r.parts) > 0 && (r.parts[0].last <= r.after || r.bytes+n.keptBytes > limit) {
		r.after, r.bytes = max(r.after, r.parts[0].last), r.bytes-r.parts[0].bytes
		r.parts = r.parts[1:]
	}
}

func (n *Node) onlyMember() bool { return len(n.conf.GetVoters())+len(n.conf.GetLearners()) == 1 }

// receivedByAll returns the last entry that no member waits for. A member that is away does not
// count: the disk has its entries.
func (n *Node) receivedByAll() uint64 {
	last := n.applied
	if n.role != raft.StateLeader {
		return last
	}
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		// pr.RecentActive would not do: raft clears it for all members in each election timeout.
		present := n.Answers(cluster.ID(id))
		if present || pr.State == tracker.StateReplicate || n.catchUpOf(id) != nil {
			last = min(last, pr.Match)
		}
	})
	return last
}

// RecentBefore returns how many entries before an index the log on the disk must keep, because they
// may be recent and are not in memory. The first of them gives the term for the next one.
func (n *Node) RecentBefore(index uint64) uint64 {
	// A start reads what the log keeps, so a member without others keeps nothing for them.
	if n.onlyMember() || n.recent.after >= min(n.trimmed, index) {
		return 0
	}
	return index - n.recent.after
}

// DropRecentOnDisk makes only those entries recent that are in memory.
func (n *Node) DropRecentOnDisk() { n.recent = recentEntries{after: n.trimmed} }

// Forget removes applied entries up to an index from memory. A peer that needs one of them gets a
// snapshot.
func (n *Node) Forget(index uint64) error {
	n.forgotten = max(n.forgotten, min(index, n.applied))
	n.recent.after = max(n.recent.after, n.forgotten)
	return n.trimTo(n.forgotten)
}

func (n *Node) trimTo(to uint64) error {
	if to <= n.trimmed {
		return nil
	}
	gone, err := n.log.Entries(n.trimmed+1, to+1, math.MaxUint64)
	if err != nil {
		return err
	}
	n.keptBytes -= entriesBytes(gone)
	n.trimmed = to
	return n.log.Compact(to)
}

func entriesBytes(es []*raftpb.Entry) (n int) {
	for _, e := range es {
		n += len(e.GetData())
	}
	return n
}

// bytesFrom returns the size of the entries in memory from an index on.
func (n *Node) bytesFrom(first uint64) int {
	if first > n.appended {
		return 0
	}
	entries, _ := n.log.Entries(first, n.appended+1, math.MaxUint64) // only applied ones are gone
	return entriesBytes(entries)
}
