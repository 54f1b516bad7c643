package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// unsyncedCommit hides that a membership change is committed, until the leader's log says so. Only
// a leader of two voters needs it. If that leader removes the other voter and forgets the commit in
// a crash, it needs the vote of a member that has stopped.
type unsyncedCommit struct {
	changes []uint64   // indexes of the membership changes that are not committed, ascending
	job     *AppendJob // writes the commit index; nil if nothing is hidden
	apply   *ApplyJob  // all entries that wait for it
}

// note is told of all entries that come into the log.
func (u *unsyncedCommit) note(entries []*raftpb.Entry) {
	if len(entries) > 0 { // they replace those from their index on
		kept, _ := slices.BinarySearch(u.changes, entries[0].GetIndex())
		u.changes = u.changes[:kept]
	}
	for _, e := range entries {
		if changesConf(e) {
			u.changes = append(u.changes, e.GetIndex())
		}
	}
}

// commitsChange is called for each job. It reports whether its commit index is the first to reach
// a membership change. The machine may get the change much later.
func (u *unsyncedCommit) commitsChange(j *AppendJob) bool {
	u.note(j.Entries)
	n, _ := slices.BinarySearch(u.changes, j.HardState.GetCommit()+1)
	u.changes = u.changes[n:]
	return n > 0
}

// hide holds back the entries and messages that show the commit, until the commit is durable.
func (n *Node) hide(out *Output) {
	u := &n.unsyncedCommit
	if u.apply != nil {
		if later := out.Apply; later != nil {
			u.apply.Entries = append(slices.Clip(u.apply.Entries), later.Entries...)
			u.apply.responses = append(u.apply.responses, later.responses...)
			n.applying--
		}
		out.Apply, u.apply = u.apply, nil
	}
	if u.job == nil {
		return
	}
	out.Apply, u.apply = nil, out.Apply
	out.Send = slices.DeleteFunc(out.Send, func(m *raftpb.Message) bool {
		if m.GetType() == raftpb.MsgApp { // raft bounds their number
			u.job.responses = append(u.job.responses, m)
			return true
		}
		return m.GetType() == raftpb.MsgHeartbeat
	})
}
