// Package contacts finds out which members are steady, which are silent, and who wants to join. It
// gives these facts to package autopilot, and names the member that should lead.
//
// It only advises: package replica proposes the changes, and moves the leadership.
package contacts

import (
	"maps"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/replica/health"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	// ScanEvery is the time between two calls of Scan.
	ScanEvery = 500 * time.Millisecond
	// reportLasts is how long the answer of a witness describes the present.
	reportLasts = 3 * time.Second
	// steadyFor is how long a member must have answered raft before the leader relies on it.
	steadyFor  = 2 * time.Second
	settledFor = time.Minute
	// maxFailedSnapshots is the number from which on a member counts as failing.
	maxFailedSnapshots = 3
)

// Config describes the member that keeps the book.
type Config struct {
	Options
	Name            string
	ElectionTimeout time.Duration
	Sabotage        autopilot.Sabotage
}

// Self is the present state of that member.
type Self struct {
	roster.Roster
	Leader   cluster.ID // 0 if it knows none
	LeadTerm uint64     // 0 if it does not lead
	Acts     bool       // it leads, and has applied everything from before its term
	Healthy  bool
	Slow     bool
}

// Book is what one member knows of the others, and of those that want to join.
type Book struct {
	cfg   Config
	now   time.Duration // of the last tick
	term  uint64        // in which this member has led at that tick
	since time.Duration // no silence counts from before
	// commits has the commit index at the last scans, the oldest first.
	commits [steadyFor/ScanEvery + 1]uint64
	of      map[cluster.ID]*contact // the next scan drops those of other IDs than members
	offer   offer
	joiners []joiner // at most maxJoiners
}

// New returns an empty book.
func New(cfg Config) *Book { return &Book{cfg: cfg, of: map[cluster.ID]*contact{}} }

// contact is what is known of another member.
type contact struct {
	cluster.Condition               // of its last report
	reportedUntil     time.Duration // 0 if it has never reported
	applied           uint64
	caughtUp          bool
	startingUntil     time.Duration
	reached           time.Duration // when any member last had contact with it
	transfers         backoff       // after failed ones
	failedSnapshots   int           // in a row
	worked            time.Duration // when it last was healthy, or on the way to its data
}

func (b *Book) contact(id cluster.ID) *contact {
	if b.of[id] == nil {
		b.of[id] = &contact{reached: b.now, worked: b.now}
	}
	return b.of[id]
}

func (b *Book) reports(id cluster.ID) bool {
	return b.now < b.contact(id).reportedUntil
}

// Tick runs at each tick. After a pause or an election, all waits begin anew.
func (b *Book) Tick(now time.Duration, me Self) {
	b.tickOffer(now, me)
	if (now-b.now > b.cfg.ElectionTimeout || b.term != me.LeadTerm) &&
		!sabotage.On(b.cfg.Sabotage.KeepWaits) {
		b.since = now
	}
	b.now, b.term = now, me.LeadTerm
	for _, p := range me.Peers {
		if p.Active || me.LeadTerm != 0 && me.Node.Answers(p.ID) &&
			!sabotage.On(b.cfg.Sabotage.KeepWaits) {
			b.contact(p.ID).reached = now
		}
	}
}

// Reports appends what the other voters have recently said of themselves.
func (b *Book) Reports(me Self, to []health.Report) []health.Report {
	for _, m := range me.View.Cluster.Members() {
		if c := b.of[m.ID]; c != nil && !m.IsLearner && b.now < c.reportedUntil {
			to = append(to, health.Report{
				At: c.reportedUntil - reportLasts, Applied: c.applied, Serves: c.Healthy})
		}
	}
	return to
}

// Scan notes how far the cluster is, and forgets former members.
func (b *Book) Scan(me Self) {
	copy(b.commits[:], b.commits[1:])
	b.commits[len(b.commits)-1] = me.Node.KnownCommit()
	maps.DeleteFunc(b.of, func(id cluster.ID, _ *contact) bool {
		_, member := me.View.Cluster.Member(id)
		return !member
	})
}

// Hear takes the answer of a witness that has this member's history.
func (b *Book) Hear(me Self, w *cluster.Witness) {
	if w.Condition == nil {
		return
	}
	c, now := b.contact(w.Own.Member), b.now
	c.Condition, c.reached, c.reportedUntil = *w.Condition, now, now+reportLasts
	c.caughtUp = w.Own.Index >= b.commits[0]
	// However long a copy or a catch-up takes, it is no failure.
	if c.Healthy || w.Own.Index > c.applied ||
		!slices.Contains(w.Published, w.Own.Member) && c.failedSnapshots < maxFailedSnapshots {
		c.worked = now
	}
	c.applied = w.Own.Index
	for _, p := range me.Peers {
		if slices.Contains(c.Reaches, p.ID) && !sabotage.On(b.cfg.Sabotage.IgnoreOthers) {
			b.contact(p.ID).reached = now
		}
	}
}

// Starts tells that a process reads its data at the address of a member. That holds back its
// removal. It does not end its silence, or a member that fails at each start would stay for ever.
func (b *Book) Starts(id cluster.ID) {
	b.contact(id).startingUntil = b.now + reportLasts
}

// SnapshotSent tells that a snapshot has arrived at a member, or has not.
func (b *Book) SnapshotSent(to cluster.ID, ok bool) {
	c := b.contact(to)
	if c.failedSnapshots++; ok {
		c.failedSnapshots = 0
	}
}

// Condition returns what this member tells the others of itself.
func (b *Book) Condition(me Self) *cluster.Condition {
	cfg := &b.cfg
	c := &cluster.Condition{Zone: cfg.Zone, Priority: cfg.Priority, Healthy: me.Healthy,
		Offers: b.offersToLead(), ReplaceAfterSeconds: int64(cfg.ReplaceAfter / time.Second)}
	for _, p := range me.Peers {
		if p.Active {
			c.Reaches = append(c.Reaches, p.ID)
		}
	}
	return c
}

// observed returns a member as this one sees it. Only a leader knows whether it is steady.
func (b *Book) observed(me Self, m cluster.Member) autopilot.Member {
	if m.ID == me.ID {
		return autopilot.Member{Member: m, Zone: b.cfg.Zone, Steady: me.Healthy,
			Settled: b.now-b.since >= settledFor}
	}
	c, now := b.contact(m.ID), b.now
	o := autopilot.Member{Member: m, Zone: c.Zone, Settled: me.Node.Steady(m.ID, settledFor),
		ReplaceAfter: time.Duration(c.ReplaceAfterSeconds) * time.Second}
	if b.reports(m.ID) {
		o.Failing = now - max(c.worked, b.since)
	}
	if o.Starts = now < c.startingUntil; !o.Starts {
		o.Silent = now - max(c.reached, b.since)
	}
	// An etcd never reports. Without autopilot, the answers to raft suffice.
	mustReport := me.Peer(m.ID).Cairn && (b.cfg.Enabled || b.reports(m.ID))
	o.Steady = me.Peer(m.ID).Active && me.Node.Steady(m.ID, steadyFor) &&
		(!mustReport || b.reports(m.ID) && c.Healthy && c.caughtUp) &&
		(!m.IsLearner || m.Name != "" && me.MayPromote(m.ID) == nil)
	return o
}

// FailureTolerance is the number of voters that may still fail, as this member sees it.
func (b *Book) FailureTolerance(me Self) int {
	voters, working := cluster.Voters(me.View.Cluster.Members()), 0
	for _, id := range voters {
		if id == me.ID && me.Healthy ||
			me.Peer(id).Active && (!b.reports(id) || b.contact(id).Healthy) {
			working++
		}
	}
	return working - (len(voters)/2 + 1)
}
