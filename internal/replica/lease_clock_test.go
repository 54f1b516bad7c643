package replica_test

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// leaseTimeIn returns how much of a time counts against the leases of a member. It calls a
// function before each tick.
func (a *actor) leaseTimeIn(d time.Duration, each func()) time.Duration {
	stopped := a.r.Shared().LeaseClockStoppedFor(a.s.now)
	for range d / tick {
		each()
		a.s.run(tick)
	}
	return d - (a.r.Shared().LeaseClockStoppedFor(a.s.now) - stopped)
}

func TestOnlyEntriesAndHeartbeatsOfTheLeaderRunTheLeaseClock(t *testing.T) {
	const d = 900 * time.Millisecond // less than an election timeout
	for kind, runs := range map[raftpb.MessageType]bool{
		raftpb.MsgHeartbeat: true, raftpb.MsgApp: true, raftpb.MsgPreVoteResp: false,
	} {
		s, leader := newCluster(t, 3)
		a := s.followerOf(leader)
		a.cut = true
		counted := a.leaseTimeIn(d, func() {
			a.r.Receive(&raftpb.Message{Type: kind.Enum(), From: new(uint64(leader.id)),
				To: new(uint64(a.id)), Term: new(a.machine.View().Term)})
		})
		require.Equal(t, runs, counted == d, "%v: %v", kind, counted)
	}
}

func TestTheLeaseClockOfALeaderStopsWhenItCannotCommit(t *testing.T) {
	const d = 2 * time.Second
	for name, c := range map[string]struct {
		fault  func(*stage, *actor)
		counts time.Duration // at most
	}{
		"it is cut off": {func(_ *stage, a *actor) { a.cut = true }, 4 * tick},
		"it has failed": {func(_ *stage, a *actor) { a.r.Failed(true, io.EOF) }, 4 * tick},
		"all disks hang": {func(s *stage, leader *actor) {
			for _, a := range s.members {
				a.slow = time.Hour
			}
			leader.propose("", wire.KindPut, &pb.PutRequest{Key: []byte("k")})
		}, 9 * tick},
	} {
		s, leader := newCluster(t, 3)
		require.Equal(t, d, leader.leaseTimeIn(d, func() {}))
		c.fault(s, leader)
		require.LessOrEqual(t, leader.leaseTimeIn(d, func() {}), c.counts, name)
	}
}
