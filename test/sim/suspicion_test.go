package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/machine"

	"github.com/cairn-kv/cairn/internal/wire"
)

// suspicious starts a cluster with the default timeouts, and lets its members measure the delays.
func suspicious(t *testing.T, seed uint64, tunes ...func(*plan)) *system {
	p := faultlessPlan(3)
	p.suspectEarly = true
	for _, tune := range tunes {
		tune(&p)
	}
	s := scenario(t, seed, p)
	s.run(6*time.Second + s.w.span(tick))
	return s
}

func fixedTimeout(p *plan) { p.suspectEarly = false }

func distant(p *plan) {
	p.link = quality{minDelay: 30 * time.Millisecond, maxDelay: 70 * time.Millisecond}
}

func (s *system) mustPut(t *testing.T, m *member) {
	require.NoError(t, s.do(t, m, func(done func(machine.Result)) {
		m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k")}, done)
	}).Err)
}

// silenceLeader stops the leader, and returns the time until the next write is acknowledged.
func (s *system) silenceLeader(t *testing.T) time.Duration {
	began, through := s.w.now, s.follower(t)
	s.leader().pause(time.Minute)
	s.mustPut(t, through)
	return s.w.now - began
}

func TestASilentLeaderIsReplacedEarly(t *testing.T) {
	median := func(tunes ...func(*plan)) time.Duration {
		var took []time.Duration
		for seed := range uint64(7) {
			took = append(took, suspicious(t, seed, tunes...).silenceLeader(t))
		}
		slices.Sort(took)
		t.Log(took)
		return took[3]
	}
	require.Less(t, median(), 400*time.Millisecond)
	require.Less(t, median(func(p *plan) { p.voters = 5 }), 400*time.Millisecond)
	require.Less(t, median(distant), median(distant, fixedTimeout)*2/3)
}

func TestSomeClustersWaitForTheElectionTimeout(t *testing.T) {
	for name, tune := range map[string]func(*plan){
		"the timeout is set":  fixedTimeout,
		"no pre-vote":         func(p *plan) { p.preVote = false },
		"an etcd is a member": (*plan).besideEtcd,
	} {
		for seed := range uint64(3) {
			s := suspicious(t, seed, tune)
			elections := s.rep.Elections
			s.leader().pause(700 * time.Millisecond)
			s.run(2 * time.Second)
			require.Zero(t, s.rep.Suspicions, name)
			require.Equal(t, elections, s.rep.Elections, name)
		}
	}
}

func TestASuspicionOfAMinorityDoesNotShow(t *testing.T) {
	s := suspicious(t, 1)
	leader, m, elections := s.leader(), s.follower(t), s.rep.Elections
	between := func(a, b *member) bool { return a == leader && b == m }
	changed := func() bool { return m.lead != leader.id.ID }
	s.cut("one link", 700*time.Millisecond, between)
	require.False(t, s.until(2*time.Second, changed))
	require.Equal(t, 1, s.rep.Suspicions)
	require.Equal(t, elections, s.rep.Elections)
	s.mustPut(t, m)

	s = suspicious(t, 1)
	leader, m = s.leader(), s.follower(t)
	s.cut("one link", time.Minute, between)
	require.True(t, s.until(1200*time.Millisecond, changed), "a lasting silence has to show")
}

func TestAPauseOfAllMembersIsNoSilence(t *testing.T) {
	for _, pause := range []time.Duration{280 * time.Millisecond, 600 * time.Millisecond,
		3 * time.Second} {
		s := suspicious(t, 1)
		s.leader().pause(pause + 50*time.Millisecond)
		for _, m := range s.members {
			m.pause(pause)
		}
		s.run(pause + time.Second)
		require.Zero(t, s.rep.Suspicions, pause)
	}
}

// electionsAfterAPause stops the leader for less than an election timeout.
func (s *system) electionsAfterAPause() int {
	before := s.rep.Elections
	s.leader().pause(700 * time.Millisecond)
	s.run(3 * time.Second)
	return s.rep.Elections - before
}

func TestAFalseSuspicionMakesMembersPatient(t *testing.T) {
	for _, voters := range []int{3, 5} {
		s := suspicious(t, 1, func(p *plan) { p.voters = voters })
		require.Equal(t, 1, s.electionsAfterAPause())
		for range 3 {
			require.Zero(t, s.electionsAfterAPause())
		}
	}
}

func TestAnEarlyElectionLeavesTimeToRenew(t *testing.T) {
	s := suspicious(t, 1)
	s.do(t, s.leader(), func(done func(machine.Result)) {
		s.leader().propose(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 2}, done)
	})
	s.run(1800 * time.Millisecond)
	lease, silent := s.truth.leases.now[7], s.w.now
	s.silenceLeader(t)
	require.True(t, s.until(3*time.Second, func() bool { return lease.ended > 0 }))
	require.Positive(t, s.rep.Suspicions)
	require.Greater(t, lease.ended-silent, 1400*time.Millisecond)
}
