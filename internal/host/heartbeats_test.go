package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestAHeartbeatIsLateAfterTwoIntervals(t *testing.T) {
	var times heartbeatTimes
	for _, c := range []struct {
		at       time.Duration
		term, to uint64
		late     int
	}{{50, 1, 2, 0}, {70, 1, 2, 0}, {91, 1, 3, 0}, {91, 1, 2, 1}, {99, 1, 2, 0}, {500, 3, 2, 0}} {
		send := []*raftpb.Message{{Type: raftpb.MsgApp.Enum()},
			{Type: raftpb.MsgHeartbeat.Enum(), Term: &c.term, To: &c.to}}
		require.Equal(t, c.late, times.countLate(send, func() time.Duration { return c.at }, 10), c)
	}
}
