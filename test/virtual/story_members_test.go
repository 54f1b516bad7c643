//go:build long

package virtual_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

func (s *story) voters(k *clientv3.Client) (names []string) {
	s.t.Helper()
	list, err := k.MemberList(s.ctx)
	require.NoError(s.t, err)
	for _, m := range list.Members {
		if m.IsLearner {
			m.Name += " learns"
		}
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

// ended waits until a member has ended by itself, and returns why. It can then start again.
func (s *story) ended(m *virtual.Member) (why error) {
	s.t.Helper()
	s.await(m.Name+" ends", func() (ended bool) {
		ended, why = m.Ended()
		return ended
	})
	m.Crash()
	return why
}

func TestMembersComeAndGo(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const nowhere = "http://127.0.0.1:1"
		refused := func(want error) func(any, error) {
			return func(_ any, err error) { t.Helper(); require.ErrorIs(t, err, want) }
		}
		s.put("k", "v")
		// M-16: members must have been connected for 5 s, and a URL must be free.
		used := []string{s.nth(0).PeerURL()}
		refused(rpctypes.ErrUnhealthy)(s.k.MemberAdd(s.ctx, used))
		time.Sleep(6 * time.Second)
		refused(rpctypes.ErrPeerURLExist)(s.k.MemberAdd(s.ctx, used))
		d := s.Add()
		added, err := s.k.MemberAddAsLearner(s.ctx, []string{d.PeerURL()})
		require.NoError(t, err)
		id := added.Member.ID
		time.Sleep(time.Second)
		refused(rpctypes.ErrTooManyLearners)(s.k.MemberAddAsLearner(s.ctx, []string{nowhere}))
		refused(rpctypes.ErrPeerURLExist)(s.k.MemberAdd(s.ctx, []string{nowhere, d.PeerURL()}))
		refused(rpctypes.ErrMemberLearnerNotReady)(s.k.MemberPromote(s.ctx, id))
		s.start(d)
		own := s.at(d)
		require.Len(t, s.get(own, "k", clientv3.WithSerializable()).Kvs, 1)
		_, err = own.Put(s.ctx, "k", "w")
		require.ErrorContains(t, err, "rpc not supported for learner")

		d.Unplug() // a learner with all data is not ready if it is silent
		time.Sleep(3 * time.Second)
		leader := s.Leader()
		refused(rpctypes.ErrMemberLearnerNotReady)(s.at(leader).MemberPromote(s.ctx, id))
		s.Repair()
		time.Sleep(aReconnect)
		follower := s.at(s.others(leader)[0]) // it forwards the request to the leader
		s.ok(follower.MemberPromote(s.ctx, id))
		s.resumed(d)
		refused(rpctypes.ErrMemberNotLearner)(s.k.MemberPromote(s.ctx, id))
		refused(rpctypes.ErrMemberNotFound)(s.k.MemberPromote(s.ctx, 77))
		refused(rpctypes.ErrMemberNotFound)(s.k.MemberRemove(s.ctx, 77))
		_, err = s.k.MemberUpdate(s.ctx, id, []string{"nonsense"})
		require.Error(t, err)

		// Raft drops a change that comes before the last one is applied. So each one waits.
		s.together(3, func(i int) {
			m := s.nth(i)
			s.ok(s.at(m).MemberUpdate(s.within(time.Second), s.id(m), []string{m.PeerURL()}))
		})

		// The leader hands its leadership over before it goes, so that no client waits.
		time.Sleep(6 * time.Second)
		s.ok(follower.MemberRemove(s.ctx, s.id(leader)))
		require.Less(t, s.resumed(s.others(leader)...), 20*time.Millisecond)
		require.NoError(t, s.ended(leader))
		s.agree()
		leader.Start()
		why := fmt.Sprint(s.ended(leader), s.log(leader))
		require.Contains(t, why, "the member has been permanently removed from the cluster")
	})
}

func TestACandidateIsPromotedOnceItHasCaughtUp(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.put("k", "v")
		b := s.Add()
		ctx := metadata.AppendToOutgoingContext(s.ctx, "cairn-auto-promote", "true")
		s.ok(s.k.MemberAddAsLearner(ctx, []string{b.PeerURL()}))
		s.start(b)
		b.Crash() // as a voter, it would take the quorum with it
		time.Sleep(10 * time.Second)
		s.ok(s.k.Put(s.within(time.Second), "k", "w"))
		s.start(b)
		s.resumed(b)
		require.Equal(t, []string{"m1", "m2"}, s.voters(s.k))
		s.agree()
	})
}

// The option differs during a rolling change. The member that gets the request decides for all.
func TestMaxLearnersCannotSplitTheList(t *testing.T) {
	tell(t, virtual.Features{Configure: func(m *virtual.Member, c *config.Config) {
		if c.StrictReconfigCheck = false; m.Name != "m3" {
			c.MaxLearners = 2
		}
	}}, func(t *testing.T, s *story) {
		time.Sleep(10 * time.Second) // the members agree on their protocol level
		add := func(through *virtual.Member, want int) error {
			_, err := s.at(through).MemberAddAsLearner(s.ctx, []string{s.Add().PeerURL()})
			for _, m := range s.Members[:3] {
				require.Len(t, s.voters(s.at(m)), want, m.Name)
			}
			return err
		}
		require.NoError(t, add(s.nth(2), 4))
		require.ErrorContains(t, add(s.nth(2), 4), "too many learner")
		require.NoError(t, add(s.nth(0), 5))
	})
}

func TestLeadershipMoves(t *testing.T) {
	tell(t, longTimeouts, func(t *testing.T, s *story) {
		leader, to := s.at(s.Leader()), s.Followers()[1]
		_, err := s.at(to).MoveLeader(s.ctx, s.id(to))
		require.ErrorIs(t, err, rpctypes.ErrNotLeader)
		_, err = leader.MoveLeader(s.ctx, 77)
		require.ErrorIs(t, err, rpctypes.ErrBadLeaderTransferee)
		s.ok(leader.MoveLeader(s.within(time.Second), s.id(to)))
		require.Equal(t, to.Name, s.Leader().Name)

		// The web console asks a follower, also for another follower.
		ctx := metadata.AppendToOutgoingContext(s.within(time.Second), "cairn-forward", "true")
		followers := s.Followers()
		s.ok(s.at(followers[0]).MoveLeader(ctx, s.id(followers[1])))
		require.Equal(t, followers[1].Name, s.Leader().Name)
	})
}

// The new cluster has all acknowledged writes, and other members join it.
func TestOneSurvivorStartsANewCluster(t *testing.T) {
	force := false
	f := withOptions(func(c *config.Config) { c.ForceNewCluster = force })
	tell(t, f, func(t *testing.T, s *story) {
		l, left := s.load(workload.Config{}), s.Members[0]
		s.finish(l)
		id := s.status(left).Header.ClusterId
		for _, m := range s.Members {
			m.Crash()
		}
		force = true
		s.start(left)
		force = false
		require.Equal(t, id, s.status(left).Header.ClusterId)
		require.Equal(t, []string{"m1"}, s.voters(s.at(left)))
		require.NoError(t, left.Stop())
		s.start(left)
		added := s.Add()
		s.Members, s.Voters = []*virtual.Member{left, added}, 1
		s.ok(s.at(left).MemberAdd(s.ctx, []string{added.PeerURL()}))
		s.start(added)
		l.Finish(workload.Etcd(s.at(left)), workload.Etcd(s.at(added)))
		s.agree()
	})
}
