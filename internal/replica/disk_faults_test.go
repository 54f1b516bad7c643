package replica_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The lease would expire at the new leader while its renewal waits.
func TestARenewalDoesNotWaitForTheDiskOfADeposedLeader(t *testing.T) {
	s, old := newCluster(t, 3)
	s.play("grant "+old.name+" 7 60", "disk "+old.name+" slow=1h", "cut "+old.name)
	require.NotContains(t, s.play("renew "+old.name+" 7"), "renew 7")
	// A transfer needs no election timeout, so the renewal has most of its time left.
	next := s.members[(slices.Index(s.members, old)+1)%len(s.members)]
	out := s.play("join "+old.name, "move "+old.name+" "+next.name) + s.play("run 500ms")
	require.Contains(t, out, "renew 7: ask the leader, "+next.name)
}

func TestNoSpaceStaysWhileTheDiskIsFull(t *testing.T) {
	s := &stage{t: t, quota: 1 << 20}
	s.play("cluster 1")
	a := s.actor("a")
	a.r.Shared().Measured(s.quota)
	a.propose("", wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
		MemberID: uint64(a.id), Alarm: pb.AlarmType_NOSPACE})
	s.run(time.Second)

	a.r.Shared().Measured(0)
	a.r.Shared().MeasuredDisk(replica.Disk{Total: 1 << 30})
	s.run(3 * quota.Calm)
	require.True(t, a.machine.View().NoSpace())

	a.r.Shared().MeasuredDisk(replica.Disk{Free: 1 << 30, Total: 1 << 30})
	s.run(3 * quota.Calm)
	require.False(t, a.machine.View().NoSpace())
}
