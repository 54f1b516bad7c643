package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// putLater proposes a put, and does not wait for it.
func (m *member) putLater() {
	m.onLoop(func() { m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("k")}, nil) })
}

// replaced returns whether another member than old acts as the leader.
func (s *system) replaced(old *member) func() bool {
	return func() bool {
		l := s.leader()
		return l != nil && l != old && l.isActingLeader()
	}
}

func median(all []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(all))[len(all)/2]
}

func TestEquallySlowDisksKeepAndElectALeader(t *testing.T) {
	for name, load := range map[string]func(*system){
		"one write": func(s *system) { s.leader().putLater() }, // a flush and a mark follow
		"writers":   (*system).keepWriting,
	} {
		t.Run(name, func(t *testing.T) {
			var took []time.Duration
			for seed := range uint64(5) {
				s := suspicious(t, seed, redirecting,
					func(p *plan) { p.flushEvery = 20 * time.Second })
				leader, elections := s.leader(), s.rep.Elections
				s.plan.syncTime = 1200 * time.Millisecond
				load(s)
				require.False(t, s.until(2*time.Minute, func() bool {
					return leader.leadTerm == 0 || s.anySick(nil)
				}), "seed %d, at %v", seed, s.w.now)
				require.Equal(t, elections, s.rep.Elections)

				leader.stopped = true
				leader.kill()
				killed := s.w.now
				// An attempt takes about 4.5 s on these disks, and split votes can make it three.
				require.True(t, s.until(15*time.Second, s.replaced(leader)), "seed %d", seed)
				took = append(took, s.w.now-killed)
			}
			require.LessOrEqual(t, median(took), 10*time.Second)
		})
	}
}

func TestALeaderWhoseDatabaseHangsHandsOver(t *testing.T) {
	for name, load := range map[string]func(*system){
		"one write": func(s *system) { s.follower(t).putLater() },
		"writers":   (*system).keepWriting,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(3) {
				s := suspicious(t, seed) // without redirects
				old := s.leader()
				old.applyAt = s.w.now + time.Minute
				load(s)
				require.True(t, s.until(5*time.Second, s.replaced(old)), "seed %d", seed)
				require.False(t, s.until(20*time.Second, func() bool { return old.leadTerm != 0 }))
			}
		})
	}
}

func TestAnIdleLeaderWhoseMarkHangsStepsDown(t *testing.T) {
	s := suspicious(t, 1, func(p *plan) { p.flushEvery = 20 * time.Second })
	old := s.leader()
	require.True(t, s.until(time.Minute, func() bool {
		return old.inProgress != nil && old.inProgress[0].Mark != nil
	}))
	old.stallUntil = s.w.now + time.Minute
	require.True(t, s.until(2*time.Second, s.replaced(old)))
}

func TestTheVerdictDoesNotDependOnRedirects(t *testing.T) {
	s := suspicious(t, 1)
	s.keepWriting()
	m := s.follower(t)
	m.stallUntil = s.w.now + time.Minute
	s.run(3 * time.Second)
	require.Equal(t, wire.CauseLateLog, m.shared.Status().Verdict.Cause)
	require.Zero(t, s.leader().shared.Outlook().FailureTolerance)
	require.Zero(t, m.health())
	require.Empty(t, s.refusals)
}

func TestASickMemberKnowsWhetherOthersServe(t *testing.T) {
	for want, fault := range map[wire.Elsewhere]func(s *system, m *member){
		wire.ElsewhereYes:     func(s *system, m *member) { m.stallUntil = s.w.now + time.Minute },
		wire.ElsewhereUnknown: func(_ *system, m *member) { m.isolate(time.Minute) },
		wire.ElsewhereNo: func(s *system, _ *member) { // no vote is ever stored
			for _, x := range s.members {
				x.stallUntil = s.w.now + time.Minute
			}
			leader := s.leader()
			leader.stopped = true
			leader.kill()
		},
	} {
		s := suspicious(t, 1, redirecting)
		s.keepWriting()
		m := s.follower(t)
		fault(s, m)
		s.run(3 * time.Second)
		require.True(t, m.health().Sick())
		require.Equal(t, want, m.health().Elsewhere)
	}
}
