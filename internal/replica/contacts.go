package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/replica/health"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	// reportLasts is how long the answer of a witness describes the present.
	reportLasts = 3 * time.Second
	// steadyFor is how long a member must have answered raft before the leader relies on it.
	steadyFor  = 2 * time.Second
	settledFor = time.Minute
	// maxFailedSnapshots is the number from which on a member counts as failing.
	maxFailedSnapshots = 3
)

// contacts finds out which members are steady, and which are silent.
type contacts struct {
	now   time.Duration // of the last tick
	term  uint64        // in which this member has led at that tick
	since time.Duration // no silence counts from before
	// commits has the commit index at the last scans, the oldest first.
	commits [steadyFor/scanEvery + 1]uint64
	of      map[cluster.ID]*contact // the next scan drops those of other IDs than members
}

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

func (r *Replica) contact(id cluster.ID) *contact {
	all := &r.contacts
	if all.of[id] == nil {
		all.of[id] = &contact{reached: all.now, worked: all.now}
	}
	return all.of[id]
}

func (r *Replica) reports(id cluster.ID) bool {
	return r.contacts.now < r.contact(id).reportedUntil
}

// tickContacts runs at each tick. After a pause or an election, all waits begin anew.
func (r *Replica) tickContacts(now time.Duration) {
	all := &r.contacts
	if (now-all.now > r.electionTimeout() || all.term != r.leadTerm) &&
		!sabotage.On(r.cfg.Sabotage.Autopilot.KeepWaits) {
		all.since = now
	}
	all.now, all.term = now, r.leadTerm
	for _, p := range r.peers {
		if p.Active || r.leadTerm != 0 && r.node.Answers(p.ID) &&
			!sabotage.On(r.cfg.Sabotage.Autopilot.KeepWaits) {
			r.contact(p.ID).reached = now
		}
	}
	r.judging.reports = r.judging.reports[:0]
	for _, m := range r.view.Cluster.Members() {
		if c := all.of[m.ID]; c != nil && !m.IsLearner && now < c.reportedUntil {
			r.judging.reports = append(r.judging.reports, health.Report{
				At: c.reportedUntil - reportLasts, Applied: c.applied, Serves: c.Healthy})
		}
	}
}

func (r *Replica) scanContacts() {
	all := &r.contacts
	copy(all.commits[:], all.commits[1:])
	all.commits[len(all.commits)-1] = r.node.KnownCommit()
	maps.DeleteFunc(all.of, func(id cluster.ID, _ *contact) bool {
		_, member := r.view.Cluster.Member(id)
		return !member
	})
}

// noteReport takes the answer of a witness that has this member's history.
func (r *Replica) noteReport(w *cluster.Witness) {
	if w.Condition == nil {
		return
	}
	c, now := r.contact(w.Own.Member), r.contacts.now
	c.Condition, c.reached, c.reportedUntil = *w.Condition, now, now+reportLasts
	c.caughtUp = w.Own.Index >= r.contacts.commits[0]
	// However long a copy or a catch-up takes, it is no failure.
	if c.Healthy || w.Own.Index > c.applied ||
		!slices.Contains(w.Published, w.Own.Member) && c.failedSnapshots < maxFailedSnapshots {
		c.worked = now
	}
	c.applied = w.Own.Index
	for _, p := range r.peers {
		if slices.Contains(c.Reaches, p.ID) && !sabotage.On(r.cfg.Sabotage.Autopilot.IgnoreOthers) {
			r.contact(p.ID).reached = now
		}
	}
}

// PeerStarts tells that a process reads its data at the address of a member. That holds back its
// removal. It does not end its silence, or a member that fails at each start would stay for ever.
func (r *Replica) PeerStarts(id cluster.ID) {
	r.contact(id).startingUntil = r.contacts.now + reportLasts
}

func (r *Replica) healthy() bool { return r.open && !r.judging.verdict.Sick() }

func (r *Replica) condition() *cluster.Condition {
	cfg := &r.cfg.Autopilot
	c := &cluster.Condition{Zone: cfg.Zone, Priority: cfg.Priority, Healthy: r.healthy(),
		Offers: r.offersToLead(), ReplaceAfterSeconds: int64(cfg.ReplaceAfter / time.Second)}
	for _, p := range r.peers {
		if p.Active {
			c.Reaches = append(c.Reaches, p.ID)
		}
	}
	return c
}

// observed returns a member as this one sees it. Only a leader knows whether it is steady.
func (r *Replica) observed(m cluster.Member) autopilot.Member {
	if m.ID == r.cfg.ID {
		return autopilot.Member{Member: m, Zone: r.cfg.Autopilot.Zone, Steady: r.healthy(),
			Settled: r.contacts.now-r.contacts.since >= settledFor}
	}
	c, now := r.contact(m.ID), r.contacts.now
	o := autopilot.Member{Member: m, Zone: c.Zone, Settled: r.node.Steady(m.ID, settledFor),
		ReplaceAfter: time.Duration(c.ReplaceAfterSeconds) * time.Second}
	if r.reports(m.ID) {
		o.Failing = now - max(c.worked, r.contacts.since)
	}
	if o.Starts = now < c.startingUntil; !o.Starts {
		o.Silent = now - max(c.reached, r.contacts.since)
	}
	// An etcd and an older cairn never report. Without autopilot, their answers to raft suffice.
	mustReport := r.roster().Peer(m.ID).Level3() && (r.cfg.Autopilot.Enabled || r.reports(m.ID))
	o.Steady = r.roster().Peer(m.ID).Active && r.node.Steady(m.ID, steadyFor) &&
		(!mustReport || r.reports(m.ID) && c.Healthy && c.caughtUp) &&
		(!m.IsLearner || m.Name != "" && r.roster().MayPromote(m.ID) == nil)
	return o
}

// failureTolerance is the number of voters that may still fail, as this member sees it.
func (r *Replica) failureTolerance() int {
	voters, working := cluster.Voters(r.view.Cluster.Members()), 0
	for _, id := range voters {
		if id == r.cfg.ID && r.healthy() ||
			r.roster().Peer(id).Active && (!r.reports(id) || r.contact(id).Healthy) {
			working++
		}
	}
	return working - (len(voters)/2 + 1)
}
