package replica_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/wire"
)

// These tests count the work of a replica, which transcripts do not show.

// newCluster returns a stage with n members, and its leader.
func newCluster(t *testing.T, n int) (*stage, *actor) {
	s := &stage{t: t}
	s.command("cluster", []datadriven.CmdArg{{Key: fmt.Sprint(n)}})
	for s.members[0].r.Shared().Status().Leader == 0 {
		s.run(time.Second)
	}
	s.run(3 * time.Second)
	return s, s.actor(s.name(s.members[0].r.Shared().Status().Leader))
}

func TestEachMemberWritesAPutOnce(t *testing.T) {
	s, leader := newCluster(t, 3)
	for _, a := range s.members {
		a.written = 0
	}
	for range 10 {
		leader.propose("", wire.KindPut, &pb.PutRequest{Key: []byte("k")})
		s.settle()
	}
	s.run(tick)
	for _, a := range s.members {
		require.Equal(t, 11, a.written, "the puts, and the last commit index at the tick")
		require.EqualValues(t, 11, a.machine.View().KV.Rev())
	}
}

func TestManyV2KeysExpireInSeveralEntries(t *testing.T) {
	s, a := newCluster(t, 1)
	for i := range int64(3500) {
		q := wire.V2Request{Method: wire.V2Put, Path: fmt.Sprint("/1/", i),
			Expiration: s.wall() + i}
		a.submit("", wire.KindV2, q.Append(nil))
	}
	s.settle()
	before := a.machine.Applied()
	s.run(500 * time.Millisecond)
	require.Zero(t, a.machine.View().Tree.Len())
	require.EqualValues(t, 4, a.machine.Applied()-before)
}

// Renewed leases wake at their old deadline. The scan passes them in parts, and goes on soon.
func TestALeaseEndsBehindManyRenewedOnes(t *testing.T) {
	const renewed = 9000
	s, a := newCluster(t, 1)
	for id := range int64(renewed + 1) {
		a.propose("", wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1 + id, TTL: 2})
	}
	s.settle()
	for granted := s.now; s.now < granted+2*time.Second-1; {
		s.now = min(s.now+100*time.Millisecond, granted+2*time.Second-1)
		a.r.TickLeaseClock(s.now)
	}
	for id := range int64(renewed) {
		_, ok := a.r.Shared().RenewLocally(s.now, a.machine.View().Leases, 1+id)
		require.True(t, ok)
	}
	ends, parts := s.now+1, 0
	for ; a.machine.View().Leases.Len() > renewed; parts++ {
		s.now = max(ends, a.r.NextTick())
		require.Less(t, s.now-ends, 10*time.Millisecond)
		a.r.Tick(s.now, 0)
		s.settle()
	}
	require.Equal(t, 5, parts)
}

// Each member would stop at this entry.
func TestACommandWithoutARowStaysOutOfTheLog(t *testing.T) {
	s, a := newCluster(t, 1)
	before := a.machine.Applied()
	attempt := &replica.Attempt{ID: a.r.Shared().NextID(), Done: replica.ReadAlarms}
	attempt.Kind, attempt.Body = wire.KindRange, wire.AppendString(nil, 1, "cairn/next")
	v := a.r.Shared().Admit(nil, attempt, a.machine)
	require.ErrorContains(t, v.Err, "unknown command")
	s.settle()
	require.Equal(t, before, a.machine.Applied())
}
