package sim

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/replica"
)

// maxBoxes is the number of computers from which on a run gets no further spare.
const maxBoxes = 8

// fleetFaults has the frequent ones more than once.
var fleetFaults = []string{"growth", "growth", "spare", "spare", "spare", "disk", "disk", "disk",
	"disk and network", "computer", "computer", "zone", "link", "link", "isolation", "isolation",
	"firewall", "operator", "operator"}

// disturb causes one of the faults that only runs with autopilot have, and schedules the next one.
func (f *fleet) disturb() {
	if f.s.settling {
		return
	}
	f.w.after(f.w.between(time.Second, 9*time.Second), f.disturb)
	f.emptyRemoved()
	b, long := pick(f.w, f.boxes), f.w.between(5*time.Second, 40*time.Second)
	m, leader := b.member, f.s.leader()
	switch fault := pick(f.w, f.s.plan.fleetFaults); {
	case b.gone:
	case f.size == 1, fault == "growth" && f.size == len(f.boxes) && f.size < 5:
		f.size += 2
		f.w.note("the cluster is to have %d voters", f.size)
		f.addBox()
		f.addBox()
	case fault == "spare" && len(f.boxes) < maxBoxes:
		f.addBox()
	case (fault == "disk" || fault == "disk and network") && f.mayLose(b):
		f.w.note("%v loses its disk", m)
		b.memory = pick(f.w, f.boxes).memory // mostly empty; else the copy of a joiner's disk
		b.restartJoiner()
		if fault != "disk" {
			b.cutUntil = f.w.now + long/4
		}
	case fault == "computer" && f.mayLose(b):
		f.lose(b)
	case fault == "zone":
		for _, o := range f.boxes {
			if o.zone() == b.zone() && f.mayLose(o) {
				f.lose(o)
			}
		}
	case fault == "link" && leader != nil:
		f.s.cut(m.String()+" and the leader", long, func(x, y *member) bool {
			return x == m && y == leader || x == leader && y == m
		})
	case fault == "isolation":
		f.s.cut(m.String()+" is isolated", long, func(x, y *member) bool {
			return x == m || y == m
		})
	case fault == "firewall":
		b.deafTill = f.w.now + long
	case fault == "operator":
		f.operate(b)
	}
}

func (f *fleet) lose(b *box) {
	f.w.note("the computer of %v is gone", b.member)
	b.end()
	b.gone = true
}

// mayLose mostly keeps a majority with data. It always keeps the data of a listed box.
func (f *fleet) mayLose(b *box) bool {
	if !slices.ContainsFunc(f.boxes[:f.size], func(o *box) bool {
		return o != b && o.member.joined && !o.member.stopped
	}) {
		return false
	}
	if voters, left := f.votersWithData(b.member); left > voters/2 {
		// A promotion or the operator's removal may be in the log already.
		f.risked = f.risked || left <= (voters+1)/2 && f.learns(b.member) || f.w.now < f.removing
		return true
	}
	ok := f.w.chance(1)
	f.risked = f.risked || ok
	return ok
}

func (f *fleet) learns(m *member) bool {
	x, _ := f.s.truth.machine.View().Cluster.Member(m.id.ID)
	return x.IsLearner
}

func (f *fleet) votersWithData(without *member) (voters, left int) {
	for _, id := range f.s.truth.machine.View().Cluster.ConfState().GetVoters() {
		voters++
		if m := f.s.member(id); m != without && m.joined && !m.stopped {
			left++
		}
	}
	return voters, left
}

// operate is an operator who promotes or removes a member meanwhile.
func (f *fleet) operate(b *box) {
	change := promote(b.member)
	if voters, left := f.votersWithData(b.member); left >= 2 && left > voters/2 && f.w.chance(70) {
		f.risked = f.risked || f.w.now < f.removing
		change, f.removing = remove(b.member), f.w.now+2*requestTimeout
	}
	f.byHand(change)
}

func (f *fleet) byHand(c replica.MemberChange) {
	if via := f.s.randomMember(nil); via != nil {
		via.enter(via.life, func() error { via.changeMember(c, func(error) {}); return nil })
	}
}

// emptyRemoved follows the advice that a removed member prints.
func (f *fleet) emptyRemoved() {
	for _, b := range f.boxes {
		if m := b.member; !b.gone && m.joined && f.s.truth.machine.View().Cluster.Removed(m.id.ID) {
			b.memory = bootstrap.Memory{}
			b.restartJoiner()
		}
	}
}

// afterStep lets something happen in the middle of a change of the member m.
func (f *fleet) afterStep(leader, m *member) {
	f.w.after(f.w.span(pick(f.w, []time.Duration{5 * time.Millisecond, 3 * time.Second})), func() {
		switch p := f.w.rng.IntN(100); {
		case f.s.settling:
		case p < 15 && leader.up:
			leader.cutPower()
		case p < 25 && m.box.joiner != nil:
			m.box.restartJoiner()
		case p < 30 && f.mayLose(m.box):
			f.lose(m.box)
		case p < 35:
			f.operate(pick(f.w, f.boxes))
		}
	})
}
