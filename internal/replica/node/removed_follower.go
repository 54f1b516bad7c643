package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// unsyncedCommit hides that a membership change is committed, until the leader's log says so. Only
// a leader of two voters needs it. If that leader removes the other voter and forgets the commit in
// a crash, it needs the vote of a member that has stopped.
type unsyncedCommit struct {
	job   *AppendJob // writes the commit index; nil if nothing is hidden
	apply *ApplyJob  // all entries that wait for it
}

// hide takes everything out of out that tells of the commit, and puts it back when that is durable.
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
