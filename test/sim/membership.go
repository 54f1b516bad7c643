package sim

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// change is the membership change under way. Mostly the next change waits until it is answered.
type change struct {
	busy  bool
	count int
}

// maxMembers is the largest size of a cluster.
const maxMembers = 6

// changeMembers starts a random membership change through any member, and schedules the next one.
func (s *system) changeMembers() {
	if s.settling {
		return
	}
	s.w.after(s.w.between(200*time.Millisecond, 2*time.Second), s.changeMembers)
	via := s.randomMember(nil)
	if s.change.busy && s.w.chance(80) || via == nil {
		return
	}
	via.enter(via.life, func() error {
		if c, ok := s.nextChange(via); ok {
			s.change.busy = true
			s.change.count++
			n := s.change.count
			over := func() {
				if s.change.count == n {
					s.change.busy = false
				}
			}
			via.changeMember(c, func(error) { over() })
			s.w.after(requestTimeout, over)
		}
		return nil
	})
}

// changeMember requests a membership change from the replica, as package host does. If only the
// leader can make the change, it forwards the request. An answer may get lost; then it does not
// call done.
func (m simulated) changeMember(c replica.MemberChange, done func(error)) {
	m.w.note("%v gets a membership change: %v %v", m, c.Type, m.s.name(c.Member.ID))
	life := m.life
	t := m.ticket(func(a replica.Answer) {
		if a.Ask != 0 {
			l := m.s.member(uint64(a.Ask))
			m.s.net.send(m.member, l, true, func() {
				l.enter(l.life, func() error {
					if l.leadTerm != 0 {
						l.changeMember(c, func(err error) {
							m.s.net.send(l, m.member, true, func() {
								m.enter(life, func() error { done(err); return nil })
							})
						})
					}
					return nil
				})
			})
			return
		}
		err := a.Err
		if a.Result != nil {
			err = a.Result.Err
		}
		m.w.note("result of %v %v: %v", c.Type, m.s.name(c.Member.ID), err)
		done(err)
	})
	m.onLoop(func() { m.replica.ChangeMember(m.local(), t, c) })
}

// nextChange chooses a membership change that is sensible in the given member's view.
func (s *system) nextChange(via *member) (c replica.MemberChange, ok bool) {
	var voters, learners []*member
	for _, x := range via.machine.View().Cluster.Members() {
		if m := s.member(uint64(x.ID)); x.IsLearner {
			learners = append(learners, m)
		} else {
			voters = append(voters, m)
		}
	}
	all := append(append([]*member(nil), voters...), learners...)
	if len(all) == 0 {
		return c, false // the member has joined and has no state yet
	}
	switch p := s.w.rng.IntN(100); {
	case len(learners) > 0 && p < 50:
		return promote(pick(s.w, learners)), true
	case p < 55 && len(all) < maxMembers && len(s.members) < 12:
		return add(s.newMember(s.w.chance(70))), true
	case p < 62:
		m := pick(s.w, all)
		c = replica.MemberChange{Type: raftpb.ConfChangeUpdateNode,
			Member: cluster.Member{ID: m.id.ID, PeerURLs: []string{m.id.PeerURLs[0] + "/moved"}}}
		return c, true
	// This may also remove the last voter, which the cluster has to refuse.
	case len(voters) > 2, len(voters) > 1 && p < 70, p >= 97:
		return remove(pick(s.w, all)), true
	}
	return c, false
}

func add(m *member) replica.MemberChange {
	kind := raftpb.ConfChangeAddNode
	if m.id.IsLearner {
		kind = raftpb.ConfChangeAddLearnerNode
	}
	return replica.MemberChange{Type: kind, Member: m.id}
}

func promote(m *member) replica.MemberChange {
	return replica.MemberChange{Type: raftpb.ConfChangeAddNode, Member: cluster.Member{ID: m.id.ID},
		Promote: true}
}

func remove(m *member) replica.MemberChange {
	return replica.MemberChange{Type: raftpb.ConfChangeRemoveNode,
		Member: cluster.Member{ID: m.id.ID}}
}

// retire stops a removed member for good. The member runs on for a moment, so that others can learn
// about the removal from it.
func (m *member) retire() {
	if m.retiring {
		return
	}
	m.retiring, m.removedAt = true, m.machine.Applied()
	m.fs.Clear()
	var stop func() error
	stop = func() error {
		if m.neededForQuorum() {
			m.later(500*time.Millisecond, stop)
			return nil
		}
		m.w.note("%v was removed and stops", m)
		m.end()
		m.stopped = true
		return nil
	}
	m.later(m.w.between(0, time.Second), stop)
}

// neededForQuorum reports whether the last voter still needs this removed member. Of two voters,
// one was removed. The other one needs the removed member's vote until it knows that the removal is
// committed. It must know that from durable state, because a commit index that is not durable is
// lost in a crash. So operators must not switch off the removed member too early.
func (m *member) neededForQuorum() bool {
	voters := m.machine.View().Cluster.ConfState().GetVoters()
	if len(voters) != 1 {
		return false
	}
	last := m.s.member(voters[0])
	return !last.stopped && last.flushed < m.removedAt
}
