package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// repeatedAcks leaves out a follower's response to a message that only commits. The response would
// repeat the last acknowledgement, and wake the leader for nothing. To the leader, it is a lost
// message, which raft allows. See docs/decisions/log.md#no-response-to-a-commit.
type repeatedAcks struct {
	last    Position // of the last acknowledgement; Term is that of the leader who gets it
	useless int      // responses in raft's next Ready that nobody needs
}

// onlyCommits reports whether the leader learns nothing from the response to a MsgApp. acked is the
// follower's last acknowledgement, and committed its commit index.
func onlyCommits(m *raftpb.Message, acked Position, committed uint64) bool {
	switch {
	case len(m.GetEntries()) > 0:
		return false // the leader waits for these entries
	case acked != Position{Index: m.GetIndex(), Term: m.GetTerm()}:
		return false // this leader has not been told yet whether the logs match up to there
	case min(m.GetCommit(), m.GetIndex()) <= committed:
		return false // the leader asks again, because it has missed the acknowledgement
	}
	return true
}

// note is told of each MsgApp before raft gets it.
func (a *repeatedAcks) note(m *raftpb.Message, committed uint64) {
	if onlyCommits(m, a.last, committed) {
		a.useless++
	}
}

// drop takes raft's responses to the messages since its last call, and returns the needed ones.
func (a *repeatedAcks) drop(responses []*raftpb.Message) []*raftpb.Message {
	responses = slices.DeleteFunc(responses, func(m *raftpb.Message) bool {
		if m.GetType() != raftpb.MsgAppResp || m.GetReject() {
			return false
		}
		acked := Position{Index: m.GetIndex(), Term: m.GetTerm()}
		if acked == a.last && a.useless > 0 {
			a.useless--
			return true
		}
		a.last = acked
		return false
	})
	a.useless = 0
	return responses
}
