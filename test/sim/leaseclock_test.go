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

const testedTTL = 10 * time.Second

func (s *system) grantLease(t *testing.T, id int64) *leaseRecord {
	l := s.leader()
	require.NoError(t, s.do(t, l, func(done func(machine.Result)) {
		l.propose(wire.KindLeaseGrant,
			&pb.LeaseGrantRequest{ID: id, TTL: int64(testedTTL.Seconds())}, done)
	}).Err)
	return s.truth.leases.now[id]
}

// renewOnATimer sends one renewal every 3 s, and never retries.
func (s *system) renewOnATimer(id int64) {
	s.w.after(3*time.Second, func() {
		if m := s.randomMember(nil); m != nil && s.w.now >= m.paused {
			m.enter(m.life, func() error {
				m.renew(id, func(time.Duration) {})
				return nil
			})
		}
		s.renewOnATimer(id)
	})
}

func (s *system) leaseLifetime(t *testing.T, l *leaseRecord) time.Duration {
	require.True(t, s.until(time.Minute, func() bool { return l.ended > 0 }), "it never ends")
	return l.ended - l.granted
}

func TestAnOutageDoesNotCountAgainstLeases(t *testing.T) {
	const outage = 25 * time.Second
	freeze := func(m *member) { m.pause(outage) }
	stall := func(m *member) { m.stallUntil = m.w.now + outage }
	isolate := func(m *member) { m.s.cut("all links", outage, m.s.alone(m)) }
	mute := func(m *member) {
		m.s.cut("one way", outage, func(from, _ *member) bool { return from == m })
	}
	for name, c := range map[string]struct {
		voters    int
		leaderToo bool
		harm      func(*member)
	}{
		"followers freeze":        {3, false, freeze},
		"all freeze":              {3, true, freeze},
		"the only member freezes": {1, true, freeze},
		"disks of followers hang": {3, false, stall},
		"all disks hang":          {3, true, stall},
		"no traffic":              {5, true, isolate},
		"no responses":            {3, false, mute},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(3) {
				s := scenario(t, seed, faultlessPlan(c.voters))
				living, dead := s.grantLease(t, 1), s.grantLease(t, 2)
				s.renewOnATimer(living.id)
				s.run(5900 * time.Millisecond) // the dead lease is closed, and a renewal is due
				for _, m := range s.members {
					if c.leaderToo || m != s.leader() {
						c.harm(m)
					}
				}
				counted := s.leaseLifetime(t, dead) - outage
				require.Greater(t, counted, testedTTL-1500*time.Millisecond)
				// An election follows the outage.
				require.Less(t, counted, testedTTL+2*electionTicks*tick)
				s.run(testedTTL)
				require.Zero(t, living.ended)
			}
		})
	}
}

func (s *system) hasWorkingLeader() bool {
	l := s.leader()
	return l != nil && l.isActingLeader() && s.w.now >= l.paused &&
		slices.ContainsFunc(s.members, func(m *member) bool {
			return m != l && s.net.connected(l, m)
		})
}

func TestADeadClientsLeaseEndsUnderRepeatedElections(t *testing.T) {
	for name, c := range map[string]struct {
		every time.Duration
		harm  func(*system, *member)
	}{
		"transfers": {300 * time.Millisecond, func(s *system, l *member) {
			l.enter(l.life, func() error { return l.moveLeader(s.follower(t).id.ID) })
		}},
		"cuts": {2 * time.Second, func(s *system, l *member) {
			s.cut("the leader", 1500*time.Millisecond, s.alone(l))
		}},
		"pauses": {2 * time.Second, func(_ *system, l *member) {
			l.pause(1500 * time.Millisecond)
		}},
		// The next leader has always restarted, so it knows only what the checkpoints say.
		"crashes": {2500 * time.Millisecond, func(_ *system, l *member) {
			l.crash()
		}},
	} {
		var lifetimes []time.Duration
		for seed := range uint64(15) {
			s := suspicious(t, seed)
			dead := s.grantLease(t, 1)
			s.renewFor(t, dead, time.Duration(seed%3)*testedTTL)
			died, elections := s.w.now, s.rep.Elections
			var harm func()
			harm = func() {
				if l := s.leader(); l != nil {
					c.harm(s, l)
				}
				s.w.after(c.every, harm)
			}
			harm()
			// The first election gives the lease its full TTL, and no later one prolongs it.
			require.True(t, s.until(testedTTL/2, func() bool {
				return s.rep.Elections > elections && s.hasWorkingLeader()
			}), name)
			var counted time.Duration
			for dead.ended == 0 && s.w.now < died+time.Minute {
				before := s.w.now
				s.run(time.Millisecond)
				if s.hasWorkingLeader() {
					counted += s.w.now - before
				}
			}
			t.Log(name, dead.ended-died, counted, s.rep.Elections-elections)
			require.GreaterOrEqual(t, s.rep.Elections-elections, 5, name)
			require.Greater(t, dead.ended-died, testedTTL, name)
			// A member that was away counts from a checkpoint, which is old and has whole seconds.
			// One run in six of "pauses" is a little above 3 s.
			require.Less(t, counted, testedTTL+4*time.Second, name)
			lifetimes = append(lifetimes, counted)
		}
		require.Less(t, median(lifetimes), testedTTL+3*time.Second, name)
	}
}

// renewFor renews a lease through any member each second, for the time d.
func (s *system) renewFor(t *testing.T, l *leaseRecord, d time.Duration) {
	for end := s.w.now + d; s.w.now < end; {
		s.run(time.Second)
		m, asked, renewed := s.randomMember(nil), s.w.now, false
		m.enter(m.life, func() error {
			m.renew(l.id, func(ttl time.Duration) { renewed = ttl == l.ttl })
			return nil
		})
		require.True(t, s.until(time.Second, func() bool { return renewed }))
		s.truth.leases.promise(l, asked, s.jumped, l.ttl)
	}
}

func TestRenewalsNeedTheLogOncePerTerm(t *testing.T) {
	s := suspicious(t, 1)
	living, l := s.grantLease(t, 1), s.leader()
	s.renewFor(t, living, 3*testedTTL)
	require.Zero(t, living.logged)
	l.enter(l.life, func() error { return l.moveLeader(s.follower(t).id.ID) })
	s.renewFor(t, living, time.Second)
	first := living.logged
	require.Greater(t, first, s.leader().acted)
	s.renewFor(t, living, 3*testedTTL)
	require.Equal(t, first, living.logged)
}

func TestRenewalsLeaveTheLogWithTheFinishOfTheUpgrade(t *testing.T) {
	const finish = 3 * testedTTL
	s := suspicious(t, 1, func(p *plan) { p.upgradeAt = finish })
	living := s.grantLease(t, 1)
	s.renewFor(t, living, finish+2*testedTTL-s.w.now)
	require.InDelta(t, finish.Seconds(), living.logged.Seconds(), 2)
	s.leader().crash()
	require.Greater(t, s.leaseLifetime(t, living), living.promised-living.granted)
}

// The last renewal in the log is long ago, and only the old leader knew the later ones.
func TestALeaseSurvivesTheLossOfAllMemory(t *testing.T) {
	s := suspicious(t, 1)
	l := s.grantLease(t, 1)
	s.renewFor(t, l, 3*testedTTL)
	for _, m := range s.members {
		m.crash()
	}
	s.leaseLifetime(t, l)
	require.Greater(t, l.ended, l.promised)
}

// The cluster could commit all the time, but this member could not see that.
func TestAMemberThatWasCutOffDoesNotProlongLeases(t *testing.T) {
	s := suspicious(t, 1)
	dead, l, m := s.grantLease(t, 1), s.leader(), s.follower(t)
	s.run(tick)
	s.cut("a follower", 7*time.Second, s.alone(m))
	s.run(8 * time.Second)
	l.enter(l.life, func() error { return l.moveLeader(m.id.ID) })
	// A checkpoint has whole seconds, and is up to 1.5 s old.
	require.Less(t, s.leaseLifetime(t, dead), testedTTL+2500*time.Millisecond)
	require.Same(t, m, s.leader())
}

func TestTheLeaseClockOfAHealthyClusterNeverStops(t *testing.T) {
	s := suspicious(t, 1, distant)
	stopped := func() (all []time.Duration) {
		for _, m := range s.members {
			all = append(all, m.shared.LeaseClockStoppedFor(m.local()))
		}
		return all
	}
	before := stopped()
	s.renewOnATimer(s.grantLease(t, 1).id)
	s.run(time.Minute)
	require.Equal(t, before, stopped())
}

// The bound in docs/decisions/leases.md#outages: of each commit, about 0.8 s count.
func TestALeaseEndsWhileAllDisksAreSlow(t *testing.T) {
	for _, voters := range []int{1, 3} {
		s := scenario(t, 1, faultlessPlan(voters))
		dead, elections := s.grantLease(t, 1), s.rep.Elections
		s.plan.slowDisk = 1200 * time.Millisecond
		var counted time.Duration
		for dead.ended == 0 && s.w.now < time.Minute {
			m := s.leader()
			require.NotNil(t, m)
			before, applied := s.w.now, m.machine.Applied()
			m.enter(m.life, func() error {
				m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k")}, nil)
				return m.pump()
			})
			s.until(requestTimeout, func() bool { return m.machine.Applied() > applied })
			counted += min(s.w.now-before, 800*time.Millisecond)
		}
		t.Log(voters, s.leaseLifetime(t, dead), counted, s.rep.Elections-elections)
		require.Less(t, counted, testedTTL+2*s.plan.slowDisk) // the revoke needs a commit, too
	}
}
