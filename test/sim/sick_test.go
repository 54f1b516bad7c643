package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func redirecting(p *plan) { p.redirects = true }

func (m *member) health() wire.Health { return m.shared.Status().Health }

// keepWriting puts a key through each member, ten times a second.
func (s *system) keepWriting() {
	s.w.after(tick, s.keepWriting)
	for _, m := range s.running() {
		m.enter(m.life, func() error {
			m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k")}, func(machine.Result) {})
			return m.pump()
		})
	}
}

// anySick reports whether a member other than except sends clients away.
func (s *system) anySick(except *member) bool {
	for _, m := range s.running() {
		if m != except && m.health() != (wire.Health{}) {
			return true
		}
	}
	return false
}

func (m *member) isolate(d time.Duration) {
	m.s.cut("isolated", d, func(a, b *member) bool { return a == m || b == m })
}

func TestASickMemberNoticesIt(t *testing.T) {
	const lasts = 9 * time.Second
	for name, fault := range map[string]func(*member){
		"isolated": func(m *member) { m.isolate(lasts) },
		"deaf": func(m *member) {
			m.s.cut("deaf", lasts, func(_, to *member) bool { return to == m })
		},
		"mute": func(m *member) {
			m.s.cut("mute", lasts, func(from, _ *member) bool { return from == m })
		},
		"sync hangs": func(m *member) { m.stallUntil = m.w.now + lasts },
	} {
		for _, role := range []string{"leader", "follower"} {
			t.Run(role+" "+name, func(t *testing.T) {
				s := suspicious(t, 1, redirecting)
				s.keepWriting()
				m := s.leader()
				if role == "follower" {
					m = s.follower(t)
				}
				fault(m)
				require.True(t, s.until(8*tick, func() bool { return m.health().Sick() }))
				s.run(time.Second) // a deaf leader stops all members until it steps down
				require.False(t, s.until(7*time.Second, func() bool {
					return !m.health().Sick() || s.anySick(m)
				}), "only this member is sick, and all the time")
				require.Equal(t, wire.StageLasting, m.health().Stage)
				s.run(2 * time.Second)
				require.False(t, s.anySick(nil))
				require.NotEmpty(t, s.refusals)
				s.checkRefusals()
			})
		}
	}
}

func TestAnIdleFollowerNoticesThatNobodyHearsIt(t *testing.T) {
	s := suspicious(t, 1, redirecting)
	m := s.follower(t)
	s.cut("mute", time.Minute, func(from, _ *member) bool { return from == m })
	require.True(t, s.until(2*time.Second, func() bool { return m.health().Sick() }))
}

func TestAMemberThatAppliesNothingIsBehind(t *testing.T) {
	s := suspicious(t, 1, redirecting)
	m := s.follower(t)
	m.applyAt = s.w.now + 9*time.Second
	s.keepWriting()
	s.run(8 * time.Second)
	require.Equal(t, wire.CauseBehind, m.health().Cause)
	s.run(3 * time.Second)
	require.False(t, s.anySick(nil))
}

func TestAHealthyClusterSendsNobodyAway(t *testing.T) {
	for name, slow := range map[string]func(*system){
		"slow disks":   func(s *system) { s.plan.syncTime = 1200 * time.Millisecond },
		"slow network": func(s *system) { s.net.slow = 80 * time.Millisecond },
		"a failover":   func(s *system) { s.leader().pause(time.Minute) },
		"a large entry": func(s *system) {
			for _, m := range s.members {
				m.applyAt = s.w.now + 5*time.Second
			}
		},
		"a pause of all": func(s *system) {
			for _, m := range s.members {
				m.pause(800 * time.Millisecond)
			}
		},
	} {
		for seed := range uint64(3) {
			s := suspicious(t, seed, redirecting)
			s.keepWriting()
			slow(s)
			require.False(t, s.until(10*time.Second, func() bool { return s.anySick(nil) }),
				"%s, seed %d", name, seed)
		}
	}
}

func TestAFlappingLinkDoesNotBringClientsBack(t *testing.T) {
	s := suspicious(t, 1, redirecting)
	m := s.follower(t)
	well := func() bool { return m.health() == wire.Health{} }
	for round := range 5 {
		m.isolate(time.Second)
		s.run(time.Second)
		require.Equal(t, round == 0, s.until(time.Second, well), round)
	}
	require.True(t, s.until(2*time.Second, well))
}

func TestAMemberThatMayNotLeadVotes(t *testing.T) {
	s := suspicious(t, 1, fixedTimeout)
	leader, corrupt := s.leader(), s.follower(t)
	s.do(t, leader, func(done func(machine.Result)) {
		leader.propose(wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
			MemberID: uint64(corrupt.id.ID), Alarm: pb.AlarmType_CORRUPT}, done)
	})
	s.run(2 * tick)
	elections := s.rep.Elections
	leader.pause(time.Minute)
	require.True(t, s.until(5*time.Second, func() bool { return s.rep.Elections > elections }))
	require.Zero(t, corrupt.leadTerm)
}

func TestARenewalUnderWayGoesToTheNextLeader(t *testing.T) {
	s := suspicious(t, 1)
	m, renewed := s.leader(), false
	s.do(t, m, func(done func(machine.Result)) {
		m.propose(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 5}, done)
	})
	m.stallUntil = s.w.now + time.Minute
	m.renew(7, func(ttl time.Duration) { renewed = ttl > 0 })
	require.True(t, s.until(2*time.Second, func() bool { return renewed }))
}
