package wire

import "go.etcd.io/raft/v3/raftpb"

// NumberedProposal reports whether a message is a proposal with a number (docs/format/peer.md).
func NumberedProposal(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgProp && m.GetIndex() != 0
}
