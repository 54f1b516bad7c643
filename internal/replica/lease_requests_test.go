package replica_test

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (a *actor) grant(id, ttl int64) {
	a.propose("", wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
	a.s.settle()
}

func TestEachRenewalWithoutALeaderGetsOneAnswer(t *testing.T) {
	s, leader := newCluster(t, 3)
	a := s.followerOf(leader)
	a.cut = true
	s.run(5 * time.Second)
	for range replica.MaxLeaseRequests + 1 {
		a.r.Renew(a.ticket(""), 1)
	}
	a.answers = nil
	s.settle()
	require.Len(t, a.answers, 1)
	require.ErrorIs(t, a.answers[0].Err, wire.OverloadLeaseRequests)

	s.run(2 * timeout)
	require.Equal(t, replica.MaxLeaseRequests+1, len(a.answers))
}

func TestAnEntryHasALimitedNumberOfRenewals(t *testing.T) {
	s, leader := newCluster(t, 3)
	leader.grant(1, 600)
	s.run(25 * time.Second) // a checkpoint closes the lease
	for _, n := range []int{wire.MaxRenewals - 1, 1, 1} {
		leader.r.Renew(leader.ticket(""), slices.Repeat([]int64{1}, n)...)
	}
	require.Equal(t, 2, leader.entriesIn(tick))
}

func TestARenewalBehindAnEndingLeaseSeesARevoke(t *testing.T) {
	s, leader := newCluster(t, 3)
	leader.grant(2, 600)
	s.run(25 * time.Second) // a checkpoint closes the lease
	leader.grant(1, 2)
	for _, a := range s.members {
		a.slow = 3 * tick
	}
	for !strings.Contains(s.out.String(), "LeaseExpired") {
		s.run(tick)
	}

	leader.propose("", wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 2})
	renewal := leader.ticket("")
	leader.r.Renew(renewal, 1, 2)
	s.run(2 * time.Second)
	at := slices.IndexFunc(leader.answers,
		func(a replica.Answer) bool { return a.Ticket == renewal })
	require.Equal(t, []int64{wire.LeaseEnding, 0}, leader.answers[at].Seconds)
}

func TestOnlyALeaderThatCanWriteEndsALease(t *testing.T) {
	s, leader := newCluster(t, 3)
	leader.grant(1, 2)
	s.run(5 * time.Second)
	require.Equal(t, 1, strings.Count(s.out.String(), "LeaseExpired"))
	require.Contains(t, s.out.String(), leader.name+": LeaseExpired")

	s, leader = newCluster(t, 1)
	leader.grant(1, 2)
	s.run(2*time.Second - tick)
	leader.r.Failed(true, io.ErrShortWrite)
	s.run(5 * time.Second)
	require.NotContains(t, s.out.String(), "LeaseExpired")
}

// The next leader would give a closed lease only the time of its checkpoint.
func TestTheRequestOfAFollowerConfirmsOnlyAnOpenLease(t *testing.T) {
	s, leader := newCluster(t, 3)
	leader.grant(1, 600)
	s.run(25 * time.Second) // a checkpoint closes the lease
	via := wire.Forwarder{ID: uint64(s.followerOf(leader).id), Term: leader.machine.View().Term}
	for _, atOnce := range []int{0, 1} {
		leader.answers = nil
		leader.r.RenewFor(via, leader.ticket(""), 1)
		leader.step()
		require.Len(t, leader.answers, atOnce)
		s.settle()
		require.Equal(t, []int64{600}, leader.answers[0].Seconds)
		l, _ := leader.machine.View().Leases.Get(1)
		require.Zero(t, l.RemainingSeconds)
	}
}
