package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// maxSenders limits the processes whose proposals a leader keeps in order. Each start of a member
// is a new one. Beyond the limit, the leader forgets the one that has been silent the longest.
// A message of that process could take effect twice if it were still on its way.
const maxSenders = 256

// sender is one process of a member that has sent numbered proposals.
type sender struct {
	member uint64
	life   uint64 // its Config.Life
	number uint64 // of its last proposal that this member has accepted
}

// proposalOrder keeps the numbered proposals of each sender in order. A proposal has its number in
// the field Index (0 for none), and the life of its sender in Commit. Raft uses neither there.
type proposalOrder struct {
	senders []sender // the one with the latest accepted proposal is first
}

func (o *proposalOrder) find(m *raftpb.Message) int {
	return slices.IndexFunc(o.senders, func(s sender) bool {
		return s.member == m.GetFrom() && s.life == m.GetCommit()
	})
}

// overtaken reports whether a later proposal of the same sender was accepted already.
func (o *proposalOrder) overtaken(m *raftpb.Message) bool {
	if m.GetIndex() == 0 {
		return false
	}
	i := o.find(m)
	return i >= 0 && m.GetIndex() <= o.senders[i].number
}

// accepted notes that a proposal is in the log.
func (o *proposalOrder) accepted(m *raftpb.Message) {
	if m.GetIndex() == 0 {
		return
	}
	if i := o.find(m); i >= 0 {
		o.senders = slices.Delete(o.senders, i, i+1)
	}
	others := o.senders[:min(len(o.senders), maxSenders-1)]
	o.senders = slices.Insert(others, 0, sender{m.GetFrom(), m.GetCommit(), m.GetIndex()})
}
