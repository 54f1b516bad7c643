package sim

import (
	"fmt"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// scenario starts a cluster in which only the test causes faults.
func scenario(t *testing.T, seed uint64, p plan) *system {
	cryptotest.SetGlobalRandom(t, seed)
	s := newSystem(Options{Seed: seed}, p)
	defer func() {
		if t.Failed() {
			for _, l := range s.w.log {
				t.Log(l)
			}
		}
	}()
	s.start()
	require.True(t, s.until(5*time.Second, func() bool {
		ok, _ := s.converged()
		return ok
	}), "the cluster does not start")
	return s
}

// do runs f on a member and waits for the result of the proposal that f makes.
func (s *system) do(
	t *testing.T, m *member, f func(done func(machine.Result)),
) (res machine.Result) {
	t.Helper()
	answered := false
	m.enter(m.life, func() error {
		f(func(r machine.Result) { res, answered = r, true })
		return m.pump()
	})
	require.True(t, s.until(requestTimeout, func() bool {
		return answered
	}), "the proposal got no answer")
	return res
}

func (s *system) put(t *testing.T, m *member, key string) {
	t.Helper()
	s.do(t, m, func(done func(machine.Result)) {
		m.propose(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: []byte("v")}, done)
	})
}

func (s *system) follower(t *testing.T) *member {
	t.Helper()
	for _, m := range s.present() {
		if m != s.leader() {
			return m
		}
	}
	t.Fatal("there is no follower")
	return nil
}

func (s *system) alone(m *member) func(a, b *member) bool {
	return func(a, b *member) bool { return a == m || b == m }
}

// TestDeadlinesSurviveAnElection loses the leader while a lease runs that no client renews. The
// lease has to expire within about a second after its TTL, without the time of the election.
func TestDeadlinesSurviveAnElection(t *testing.T) {
	for seed := range uint64(5) {
		for name, lose := range map[string]func(s *system, l *member){
			"crash": func(_ *system, l *member) { l.crash() },
			"pause": func(_ *system, l *member) { l.pause(20 * time.Second) },
			"isolation": func(s *system, l *member) {
				s.cut("the leader", time.Minute, s.alone(l))
			},
		} {
			s := scenario(t, seed, faultlessPlan(3))
			l := s.leader()
			granted := s.w.now
			s.do(t, l, func(done func(machine.Result)) {
				m := l
				m.propose(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 8}, done)
			})
			s.run(4 * time.Second)
			lose(s, l)
			lost, term := s.w.now, l.actingTerm
			require.True(t, s.until(5*time.Second, func() bool {
				return s.leader() != nil && s.leader().actingTerm > term
			}), name)
			election := s.w.now - lost
			leaseRecord := s.truth.leases.now[7]
			require.True(t, s.until(20*time.Second, func() bool {
				return leaseRecord.ended > 0
			}), name)
			require.Greater(t, leaseRecord.ended-granted, 8*time.Second, name)
			require.Less(t, leaseRecord.ended-granted-election, 9100*time.Millisecond, name)
		}
	}
}

// TestLeaderGivesUpInTime checks how soon another member leads when the leader cannot do its work.
func TestLeaderGivesUpInTime(t *testing.T) {
	for name, harm := range map[string]func(s *system, l *member){
		"disk": func(s *system, l *member) { l.stallUntil = s.w.now + time.Minute },
		"nothing reaches it": func(s *system, l *member) {
			s.cut(name(l), time.Minute, func(_, b *member) bool { return b == l })
		},
		"nothing comes from it": func(s *system, l *member) {
			s.cut(name(l), time.Minute, func(a, _ *member) bool { return a == l })
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario(t, 1, faultlessPlan(3))
			l := s.leader()
			harm(s, l)
			l.enter(l.life, func() error { // this gives the disk something to write
				l.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: []byte("v")}, nil)
				return l.pump()
			})
			require.True(t, s.until(1500*time.Millisecond, func() bool {
				return l.leadTerm == 0
			}), "the leader does not step down")
			require.True(t, s.until(3*time.Second, func() bool {
				x := s.leader()
				return x != nil && x != l && x.isActingLeader()
			}), "no other member takes over")
		})
	}
}

func name(m *member) string { return m.String() }

// TestMemberJoinsAndIsPromoted adds an empty member, which catches up once from the log and once
// from a snapshot.
func TestMemberJoinsAndIsPromoted(t *testing.T) {
	for _, keep := range []uint64{3, 5000} {
		p := faultlessPlan(1)
		p.keepEntries = keep
		s := scenario(t, 1, p)
		for i := range 30 {
			s.put(t, s.leader(), fmt.Sprint("x", i%4))
		}
		m := s.newMember(true)
		l := s.leader()
		change := func(c replica.MemberChange) {
			require.NoError(t, s.do(t, l, func(done func(machine.Result)) {
				l.changeMember(c, func(err error) { done(machine.Result{Err: err}) })
			}).Err)
			require.True(t, s.until(10*time.Second, func() bool {
				ok, _ := s.converged()
				return ok
			}))
		}
		change(add(m))
		require.False(t, l.shared.CanReadLocally(), "a learner is another member")
		require.True(t, s.until(10*time.Second, func() bool {
			match, last, _ := l.replica.Progress(m.id.ID)
			return match == last
		}), "the learner does not catch up")
		change(promote(m))
		require.Equal(t, keep == 3, s.rep.Snapshots > 0)
		s.put(t, m, "through the new one")
		change(remove(m))
		require.True(t, l.alone())
		require.True(t, s.until(10*time.Second, func() bool {
			return m.stopped
		}), "the removed member does not stop")
		s.settle()
		s.checkEnd()
	}
}

// A former leader comes back with entries that were never committed. The new one has the entries
// that replace them only on its disk.
func TestAFormerLeaderCatchesUpWithoutASnapshot(t *testing.T) {
	p := faultlessPlan(3)
	p.keepEntries, p.largeBytes = 3, 1
	s := scenario(t, 1, p)
	old := s.leader()
	s.put(t, old, "before")
	snapshots := s.rep.Snapshots
	s.cut("the leader", 8*time.Second, s.alone(old))
	old.onLoop(func() { old.propose(wire.KindPut, &pb.PutRequest{Key: []byte("lost")}, nil) })
	require.True(t, s.until(5*time.Second, func() bool {
		return s.leader() != nil && s.leader() != old
	}))
	for i := range 40 {
		s.put(t, s.leader(), fmt.Sprint("x", i%4))
	}
	s.settle()
	s.checkEnd()
	require.Positive(t, s.rep.LogReads)
	require.Positive(t, s.rep.Conflicts)
	require.Equal(t, snapshots, s.rep.Snapshots)
}

// TestCrashAtEveryStepOfAnInstallation crashes a member while it installs a snapshot: during each
// disk operation, and at many moments in between. The member has to start again with the old state
// or the new one.
func TestCrashAtEveryStepOfAnInstallation(t *testing.T) {
	p := faultlessPlan(3)
	p.keepEntries, p.flushEvery = 3, time.Minute
	prepare := func(seed uint64) (*system, *member) {
		s := scenario(t, seed, p)
		s.run(5 * time.Second) // a follower that still catches up would get entries from the disk
		m := s.follower(t)
		s.cut("the follower", 2*time.Second, s.alone(m))
		for i := range 40 {
			s.put(t, s.leader(), fmt.Sprint("x", i%4))
		}
		require.True(t, s.until(10*time.Second, func() bool {
			return len(m.received) > 0
		}), "no snapshot arrives")
		return s, m
	}
	check := func(s *system) {
		s.settle()
		s.checkEnd()
	}
	for _, op := range []vfstest.Op{vfstest.OpWrite, vfstest.OpSync} {
		for skip := range 4 {
			s, m := prepare(uint64(skip))
			m.fs.Sleep(func(time.Duration) { panic(crashed{m}) })
			m.fs.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Delay: 1})
			s.until(time.Second, func() bool { return !m.up })
			check(s)
		}
	}
	for at := range 30 {
		s, m := prepare(uint64(at))
		s.run(time.Duration(at) * time.Millisecond)
		m.crash()
		check(s)
	}
}
