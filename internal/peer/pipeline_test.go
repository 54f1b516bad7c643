package peer

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestPipelineSendsOneProposalAtATime(t *testing.T) {
	first := &raftpb.Message{Type: raftpb.MsgProp.Enum()}
	second := &raftpb.Message{Type: raftpb.MsgProp.Enum()}
	other := &raftpb.Message{Type: raftpb.MsgAppResp.Enum()}
	s := pipeline{queue: []*raftpb.Message{first, second, other}, workers: 2}
	require.Same(t, first, s.next(nil))
	require.Same(t, other, s.next(nil), "it does not wait for the proposals")
	require.Nil(t, s.next(other))
	require.Same(t, second, s.next(first))
	require.Nil(t, s.next(second))
	require.Zero(t, s.workers)
}
