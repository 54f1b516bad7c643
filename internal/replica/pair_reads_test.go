package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestALeaderAnswersAFollowerAtOnceOnlyAmongCairns(t *testing.T) {
	for besideEtcd, want := range map[bool]raftpb.MessageType{
		false: raftpb.MsgReadIndexResp,
		true:  raftpb.MsgHeartbeat,
	} {
		s, leader := newCluster(t, 3)
		follower := s.followerOf(leader)
		for _, a := range s.members {
			a.etcd = besideEtcd && a != leader && a != follower
		}
		s.run(3 * tick)

		follower.r.Read(follower.ticket("read"))
		follower.step()
		leader.step()
		require.Len(t, follower.inbox, 1)
		require.Equal(t, want, follower.inbox[0].GetType())
	}
}
