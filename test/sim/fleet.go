package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	replaceAfter   = 10 * time.Second
	fleetToken     = "sim"
	fleetFaultsFor = 90 * time.Second
)

// fleet has the computers of a run with autopilot. Each one keeps its command for life.
type fleet struct {
	s       *system
	w       *world
	boxes   []*box
	size    int        // of the longest list
	cluster cluster.ID // 0 before the founding
	// decided has the members for which a leader has decided a step, by the ID of its member.
	decided map[string][]string
	reached map[[2]*member]time.Duration // see sample
	counts  map[string]int
	// risked is set after a fault that may cost the majority, whatever autopilot does.
	risked   bool
	removing time.Duration // until when a removal by the operator may take effect
}

// box is one computer. Each joiner on it is a new member, which starts only if it gets a log.
type box struct {
	*fleet
	n        int
	listed   int // its list has the first so many boxes
	priority int
	member   *member           // the present one
	joiner   *bootstrap.Joiner // nil unless one runs
	memory   bootstrap.Memory  // on its disk
	gone     bool
	cutUntil time.Duration // its joiner has no network before
	deafTill time.Duration // nobody can call its joiner before
	called   time.Duration // when a member last called its joiner back
}

// RunAutopilot is Run for a cluster that autopilot founds and changes. It counts what has happened.
func RunAutopilot(o Options) (map[string]int, error) {
	s := newSystem(o, fleetPlan(o))
	f := newFleet(s)
	_, err := s.checked(o, func() {
		f.found()
		s.start()
		f.disturb()
		s.run(fleetFaultsFor)
		f.settle()
	})
	return f.counts, err
}

// fleetPlan has few clients and fewer of the usual faults, because autopilot needs quiet seconds.
func fleetPlan(o Options) plan {
	drawn := newPlan(o.Seed, o.Members)
	p := faultlessPlan(drawn.voters)
	p.clients, p.think, p.repeats, p.flushEvery = 2, 2*time.Second, true, 5*time.Second
	p.link, p.skew = drawn.link, drawn.skew
	p.keepEntries, p.strict = drawn.keepEntries, drawn.strict
	p.cutImages, p.redirects, p.suspectEarly = drawn.cutImages, drawn.redirects, drawn.suspectEarly
	p.faults, p.faultInterval = allFaults, 2*time.Second+10*drawn.faultInterval
	if p.fleetFaults = fleetFaults; o.tune != nil {
		o.tune(&p)
	}
	return p
}

func newFleet(s *system) *fleet {
	s.fleet = &fleet{s: s, w: s.w, size: s.plan.voters, decided: map[string][]string{},
		reached: map[[2]*member]time.Duration{}, counts: map[string]int{}}
	s.fleet.sample()
	return s.fleet
}

// found starts the listed boxes at different times, and waits for the first leader.
func (f *fleet) found() {
	for range f.size {
		f.addBox()
	}
	if !f.s.until(2*time.Minute, func() bool { return f.s.leader() != nil }) {
		fail("autopilot", "the members found no cluster")
	}
}

func (f *fleet) addBox() *box {
	b := &box{fleet: f, n: len(f.boxes), listed: f.size, priority: pick(f.w, []int{0, 0, 0, 1, -1})}
	f.boxes = append(f.boxes, b)
	b.restartJoiner()
	return b
}

func boxName(n int) string { return fmt.Sprintf("box%d", n) }

func boxURLs(n int) []string { return []string{"http://" + boxName(n)} }

func (b *box) zone() string { return string(rune('a' + b.n%3)) }

func (m *member) autopilot() replica.Autopilot {
	b := m.box
	if all := m.s.plan.priorities; m.n < len(all) {
		return replica.Autopilot{Priority: all[m.n]}
	} else if b == nil {
		return replica.Autopilot{}
	}
	return replica.Autopilot{Enabled: true, Zone: b.zone(), Priority: b.priority,
		ReplaceAfter: replaceAfter}
}

// end stops the process of the box. Its data never come back.
func (b *box) end() {
	if m := b.member; m != nil {
		if m.up {
			m.end()
			b.s.reportDown(m)
		}
		m.stopped = true
	}
	b.joiner = nil
}

// restartJoiner ends the process of the box, and starts one without data soon.
func (b *box) restartJoiner() {
	b.end()
	m := b.s.newMember(false)
	m.box, m.id.Name, m.id.PeerURLs, b.member = b, boxName(b.n), boxURLs(b.n), m
	j := &bootstrap.Joiner{Listed: map[string][]string{}, Token: fleetToken, Memory: b.memory,
		// As the doctor advises for an outdated list.
		Existing: b.listed < b.size, Sabotage: b.s.sabotage.Joiner,
		Me: cluster.JoinRequest{ID: m.id.ID, Name: m.id.Name, PeerURLs: m.id.PeerURLs,
			Zone: b.zone(), Listed: b.n < b.listed, Size: b.listed,
			ReplaceAfterSeconds: int64(replaceAfter / time.Second)}}
	for n := range b.listed {
		j.Listed[boxName(n)] = boxURLs(n)
	}
	b.w.after(b.w.span(2*time.Second), func() {
		if !m.stopped {
			b.w.note("%v starts without data on %s", m, m.id.Name)
			b.joiner = j
			b.round(j, b.w.now)
		}
	})
}

// round is that of a server without data. Each answer comes from another moment.
func (b *box) round(j *bootstrap.Joiner, began time.Duration) {
	var all []bootstrap.Sighting
	age, takes := b.w.now-began, pick(b.w, []time.Duration{time.Millisecond, time.Second})
	for _, url := range j.URLs(b.callers()) {
		b.w.after(b.w.span(takes), func() { all = append(all, b.sight(url)) })
	}
	b.w.after(takes, func() {
		if b.joiner != j {
			return
		}
		switch d := j.Decide(all, age); {
		case d.Start != nil:
			b.createLog(d.Start)
			return
		case d.Ask != "":
			b.request(j, b.at(d.Ask))
		default:
			b.w.traceOnly("%v waits: %s", b.member, d.Wait)
		}
		b.memory = j.Memory
		b.w.after(500*time.Millisecond, func() { b.round(j, began) })
	})
}

func (f *fleet) at(url string) *box {
	return f.boxes[slices.IndexFunc(f.boxes, func(b *box) bool { return boxURLs(b.n)[0] == url })]
}

func (b *box) reaches(to *box) bool {
	return b.w.now >= max(b.cutUntil, to.member.paused) && b.s.net.connected(b.member, to.member)
}

// callers are the members that know this address. After the faults, all are named, as by --join.
func (b *box) callers() (urls []string) {
	for _, m := range b.s.running() {
		if b.s.settling || b.reaches(m.box) && b.w.now >= b.deafTill &&
			slices.ContainsFunc(m.machine.View().Cluster.Members(), func(x cluster.Member) bool {
				return x.Name == boxName(b.n)
			}) {
			urls = append(urls, m.id.PeerURLs...)
		}
	}
	return urls
}

func (b *box) sight(url string) bootstrap.Sighting {
	at, to := bootstrap.Sighting{URL: url, Err: errNoAnswer}, b.at(url)
	switch {
	case !b.reaches(to):
	case to.joiner != nil && b.w.now >= max(to.cutUntil, to.deafTill):
		at.Presence, at.Err = to.joiner.Presence(), nil
	case to.member.up:
		at.Presence, at.Err = to.member.replica.Presence(), nil
		at.Cluster, at.Token = b.cluster, bootstrap.Checksum(fleetToken)
	}
	return at
}

func (b *box) request(j *bootstrap.Joiner, to *box) {
	if !b.reaches(to) || !to.member.up {
		return
	}
	refusal := "it cannot be called"
	if b.w.now >= b.deafTill {
		refusal, b.called = "", b.w.now
	}
	response := to.member.replica.Join(j.Request(), refusal)
	b.w.traceOnly("%v waits: %s", b.member, response.Reason)
	j.Memory.Claim = cmp.Or(response.Claim, j.Memory.Claim)
	if response.Removed {
		b.restartJoiner()
	}
}

func (b *box) createLog(c *bootstrap.Cluster) {
	if b.cluster != 0 && c.ID != b.cluster || slices.Contains(cluster.Voters(c.Members), 0) {
		fail("autopilot", "%v founds a cluster although a member may have data", b.member)
	}
	if !b.s.settling && b.w.chance(20) {
		b.w.note("%v crashes before it has a log", b.member)
		b.restartJoiner()
		return
	}
	m := b.s.member(uint64(c.Me.ID))
	if m.joined {
		fail("autopilot", "%v gets a second log", m)
	}
	if m != b.member {
		b.counts["resumed founding"]++
	}
	if !c.Joining {
		m.first = c.Members
	}
	b.cluster, b.member, b.joiner, b.memory = c.ID, m, nil, bootstrap.Memory{}
	m.joined, m.stopped = true, false
	m.reboot()
}
