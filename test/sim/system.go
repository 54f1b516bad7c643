package sim

import (
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// system is one run: the members, the network, the clients and the truth that the checks compare
// them with.
type system struct {
	misreader *member // of misreadPut

	refusals  []uint64 // commands that clients may send again
	handovers int      // of the leadership

	w            *world
	plan         plan
	sabotage     Sabotage
	net          *network
	truth        *truth
	members      []*member // all members that ever existed, in the order of their creation
	clients      []*client
	watches      []*observer
	leaseClients []*leaseClient
	trees        []*treeClient
	waiters      []*waiter
	change       change
	fleet        *fleet        // nil without autopilot
	settling     bool          // there are no more faults, and clients start nothing new
	jumped       time.Duration // sum of all jumps of the members' clocks

	lives uint64 // number of starts of all members together
	rep   Report

	// Live runs replace these two.
	newProcess func(*member) process
	step       func() // runs the next event
}

func newSystem(o Options, p plan) *system {
	s := &system{w: newWorld(o.Seed), plan: p, sabotage: o.Sabotage}
	s.w.out = o.Trace
	s.net = &network{s: s, quality: p.link}
	s.truth = newTruth(s)
	s.newProcess = func(m *member) process { return simulated{m} }
	s.step = s.nextEvent
	return s
}

func (s *system) startMembers() {
	var first []cluster.Member
	for range s.plan.voters {
		m := s.newMember(false)
		m.joined = true
		first = append(first, m.id)
	}
	for _, m := range s.members {
		m.first = first
		s.guard(func() { must(m.boot()) })
	}
}

// start starts the first members and the clients, and schedules the first fault.
func (s *system) start() {
	if s.fleet == nil {
		s.startMembers()
	}
	for i := range s.plan.clients {
		c := &client{s: s, w: s.w, id: i}
		s.clients = append(s.clients, c)
		s.w.after(s.w.span(50*time.Millisecond), c.run)
	}
	for i := range s.plan.observers {
		x := newObserver(s, i)
		s.watches = append(s.watches, x)
		s.w.after(s.w.span(50*time.Millisecond), x.run)
	}
	for i := range s.plan.leaseClients {
		l := &leaseClient{s: s, w: s.w, lease: int64(i + 1)}
		s.leaseClients = append(s.leaseClients, l)
		s.w.after(s.w.span(100*time.Millisecond), l.run)
	}
	for i := range s.plan.treeClients {
		c := &treeClient{s: s, w: s.w, n: i}
		s.trees = append(s.trees, c)
		s.w.after(s.w.span(50*time.Millisecond), c.run)
	}
	for i := range s.plan.waiters {
		x := newWaiter(s, i)
		s.waiters = append(s.waiters, x)
		s.w.after(s.w.span(50*time.Millisecond), x.run)
	}
	s.background(300*time.Millisecond, 4*time.Second, s.compact)
	if s.plan.locks {
		s.background(10*time.Millisecond, 500*time.Millisecond, s.lock)
	} else {
		s.background(50*time.Millisecond, 2*time.Second, s.readPast)
	}
	if s.plan.users {
		s.background(100*time.Millisecond, 2*time.Second, s.changeUsers)
		s.background(50*time.Millisecond, time.Second, s.putAs)
	}
	if s.plan.mirror {
		s.background(500*time.Millisecond, 8*time.Second, s.moveMirror)
	}
	if s.plan.limits {
		s.background(200*time.Millisecond, 3*time.Second, s.changeLimits)
		s.background(20*time.Millisecond, 600*time.Millisecond, s.fillQuotas)
	}
	if s.plan.quota > 0 {
		s.background(50*time.Millisecond, 500*time.Millisecond, s.putLarge)
		s.w.after(0, s.freeSpace)
	}
	if s.plan.spoil {
		s.w.after(0, s.operate)
	}
	if s.plan.membership {
		s.w.after(s.w.between(200*time.Millisecond, 2*time.Second), s.changeMembers)
	}
	if s.plan.upgradeAt > 0 {
		s.w.after(s.plan.upgradeAt, s.finishUpgrade)
	}
	if len(s.plan.faults) > 0 {
		s.w.after(s.w.between(100*time.Millisecond, 3*time.Second), s.injectFaults)
		s.creditOutages(s.w.now)
	}
}

// run lets d of virtual time pass.
func (s *system) run(d time.Duration) {
	for end := s.w.now + d; s.w.now < end; {
		s.step()
	}
}

// until lets time pass until holds returns true, but at most d. It returns the last result of
// holds.
func (s *system) until(d time.Duration, holds func() bool) bool {
	for end := s.w.now + d; s.w.now < end; {
		if holds() {
			return true
		}
		s.step()
	}
	return holds()
}

func (s *system) nextEvent() {
	s.guard(func() {
		if !s.w.step() {
			fail("world", "there are no more events")
		}
	})
}

// crashed is the panic value of a member that loses power, for example during a disk operation.
type crashed struct{ m *member }

// guard runs f. If a member loses power in f, guard crashes that member.
func (s *system) guard(f func()) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case crashed:
			s.rep.Torn++
			p.m.crash()
		default:
			panic(p)
		}
	}()
	f()
}

// member returns the member with the given ID, or nil if there never was one.
func (s *system) member(id uint64) *member {
	for _, m := range s.members {
		if uint64(m.id.ID) == id {
			return m
		}
	}
	return nil
}

// running returns the members whose process runs, including paused ones.
func (s *system) running() (out []*member) {
	for _, m := range s.members {
		if m.up {
			out = append(out, m)
		}
	}
	return out
}

// present returns the members of the cluster, as of the last entry that any member has applied.
func (s *system) present() (out []*member) {
	for _, x := range s.truth.machine.View().Cluster.Members() {
		out = append(out, s.member(uint64(x.ID)))
	}
	return out
}

// randomMember returns a running member, mostly the given one. It returns nil if no member runs.
func (s *system) randomMember(last *member) *member {
	if last != nil && last.up && s.w.chance(70) {
		return last
	}
	up := s.running()
	if len(up) == 0 {
		return nil
	}
	return pick(s.w, up)
}

// leader returns the member that leads in the highest term, or nil if no member leads.
func (s *system) leader() (best *member) {
	for _, m := range s.running() {
		if m.leadTerm != 0 && (best == nil || m.leadTerm > best.leadTerm) {
			best = m
		}
	}
	return best
}

func (m *member) String() string { return fmt.Sprintf("m%d", m.n) }
