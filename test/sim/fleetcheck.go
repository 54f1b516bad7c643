package sim

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The checks of autopilot use what the simulator knows, and not what the replica believes.

// sample notes since when each pair of members has been connected, and repeats itself.
func (f *fleet) sample() {
	f.w.after(tick, f.sample)
	was := f.reached
	f.reached = map[[2]*member]time.Duration{}
	up := slices.DeleteFunc(f.s.running(), func(m *member) bool { return f.w.now < m.paused })
	for _, a := range up {
		for _, b := range up {
			if _, knows := a.active[b.id.ID]; knows {
				since, ok := was[[2]*member{a, b}]
				if !ok {
					since = f.w.now
				}
				f.reached[[2]*member{a, b}] = since
			}
		}
	}
}

// linked reports whether a has been connected to b for so long that it has told the leader.
func (f *fleet) linked(a, b *member) bool {
	since, ok := f.reached[[2]*member{a, b}]
	return ok && f.w.now-since > 2*witnessEvery
}

func describeMembers(all []cluster.Member) string {
	return fmt.Sprint(cluster.Voters(all), cluster.ClusterID(all))
}

// checkStep checks the rules 4 to 8 when a leader proposes a change by itself.
func (f *fleet) checkStep(leader *member, step autopilot.Step) {
	if f == nil {
		return
	}
	m, members := f.s.member(uint64(step.Member.ID)), leader.machine.View().Cluster.Members()
	answers := func(o *member) bool {
		return o == leader || f.w.now-leader.heard[uint64(o.id.ID)] < time.Second
	}
	hasData := func(o *member) bool { return answers(o) && o.promised.ackedIndex > 0 }
	voters, answering, spare := cluster.Voters(members), 0, false
	for _, x := range members {
		o := f.s.member(uint64(x.ID))
		if !x.IsLearner && answers(o) {
			answering++
		}
		spare = spare || x.SpareOf > 0 && hasData(o)
	}
	kind := "voter"
	if step.Member.SpareOf > 0 {
		kind = "spare"
	} else if step.Member.IsLearner {
		kind = "learner"
	}
	what := fmt.Sprint(step.Action, " ", kind)
	called := m.box.called > 0 && f.w.now-m.box.called < 6*time.Second
	broken := ""
	switch {
	case answering <= len(voters)/2 || len(voters) > 1 && f.w.now-leader.led < time.Second:
		broken = "without a steady majority"
	case step.Action == autopilot.Add && !called:
		broken = "although nobody has called it"
	case step.Action == autopilot.Promote && !hasData(m):
		broken = "although it is not steady"
	case what == "promote spare" && len(voters) >= step.Member.SpareOf:
		broken = "beyond the size"
	case what != "remove voter":
	case !spare && (!called || m.box.member == m):
		broken = "without a successor"
	case f.w.now-leader.led+f.s.jumped < autopilot.MinSilence-500*time.Millisecond:
		broken = "for a silence before its term"
	case slices.ContainsFunc(voters, func(id cluster.ID) bool {
		o := f.s.member(uint64(id))
		return f.linked(o, m) && (o == leader || f.linked(leader, o))
	}):
		broken = "although a voter reaches it"
	}
	if broken != "" {
		fail("autopilot", "%v wants to %s %v %s", leader, what, m, broken)
	}
	f.counts[what]++
	id := step.Member.ID.String()
	f.decided[id] = append(f.decided[id], describeMembers(members))
	f.afterStep(leader, m)
}

// checkChange checks that a change of autopilot meets the members for which it was decided.
func (f *fleet) checkChange(cc *raftpb.ConfChange, before []cluster.Member) {
	var c cluster.Context
	if f == nil || cc.GetId() == 0 || json.Unmarshal(cc.GetContext(), &c) != nil || c.Name == "" {
		return // the operator's changes have no name
	}
	if !slices.Contains(f.decided[c.ID.String()], describeMembers(before)) {
		fail("autopilot", "%v of %v was decided for other members", cc.GetType(), f.s.name(c.ID))
	}
}

// settle ends the faults, and starts enough spares. If a majority has data, the cluster has to
// reach its size, and then stop changing.
func (f *fleet) settle() {
	s := f.s
	s.endFaults()
	for _, b := range f.boxes {
		b.cutUntil, b.deafTill = 0, 0
	}
	lost := func() bool {
		voters, left := f.votersWithData(nil)
		return left <= voters/2
	}
	for began := f.w.now; !f.complete(); s.run(time.Second) {
		switch waited := f.w.now - began; {
		case waited > maxSettle && lost() && !f.risked:
			fail("autopilot", "the majority is lost, and no fault explains that")
		case waited > maxSettle && lost():
			f.counts["lost majority"]++
			s.checkHistory()
			return
		case waited > 4*time.Minute:
			fail("autopilot", "the cluster does not reach %d voters: %v", f.size, s.present())
		}
		f.emptyRemoved()
		f.supplySpares()
	}
	changes := s.rep.Conf
	if s.run(2 * replaceAfter); s.rep.Conf != changes {
		fail("autopilot", "the members change without a fault")
	}
	s.settle()
	s.checkEnd()
}

// supplySpares keeps a spare with the present size in each zone.
func (f *fleet) supplySpares() {
	for zone := range 3 {
		for !slices.ContainsFunc(f.boxes, func(b *box) bool {
			return b.n%3 == zone && !b.gone && !b.member.joined && b.listed == f.size
		}) {
			f.addBox()
		}
	}
}

func (f *fleet) complete() bool {
	voters, left := f.votersWithData(nil)
	converged, _ := f.s.converged()
	return converged && left >= f.size && voters == len(f.s.present()) &&
		!slices.ContainsFunc(f.boxes, func(b *box) bool {
			return !b.gone && b.memory.Claim > voters
		})
}
