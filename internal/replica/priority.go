package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The priority moves the leadership, and never changes a vote: a member with a low one may have the
// only complete log.

const (
	offerAfter = time.Minute // of health
	minBackoff = 10 * time.Minute
	maxBackoff = 24 * time.Hour
)

// backoff is a pause that doubles each time, until a day has passed without one.
type backoff struct {
	length time.Duration
	until  time.Duration
}

func (b *backoff) begin(now time.Duration) {
	if now < b.until {
		return
	}
	if now-b.until > maxBackoff {
		b.length = 0
	}
	b.length = min(max(2*b.length, minBackoff), maxBackoff)
	b.until = now + b.length
}

// offer keeps the leadership from returning to a member that fails again and again.
type offer struct {
	healthySince time.Duration
	withdrawn    backoff
	led          bool          // at the last tick
	yieldsUntil  time.Duration // a loss of the leadership before then is its own transfer
}

// yielding marks the ticket of a transfer to a member with a higher priority.
type yielding struct{ to cluster.ID }

// tickOffer runs at each tick, before tickContacts.
func (r *Replica) tickOffer(now time.Duration) {
	o := &r.offer
	if !r.healthy() || r.judging.verdict.Slow || now-r.contacts.now > r.electionTimeout() {
		o.healthySince = now
	}
	if o.led && r.leadTerm == 0 && now > o.yieldsUntil {
		o.withdrawn.begin(now)
	}
	o.led = r.leadTerm != 0
}

func (r *Replica) offersToLead() bool {
	return r.contacts.now >= max(r.offer.healthySince+offerAfter, r.offer.withdrawn.until)
}

// yield hands the leadership to the voter with the highest priority, if that is above its own.
func (r *Replica) yield(now time.Duration) {
	to, highest := cluster.ID(0), r.cfg.Autopilot.Priority
	for _, m := range r.view.Cluster.Members() {
		if c := r.contact(m.ID); c.Priority > highest && c.Offers && r.reports(m.ID) &&
			!m.IsLearner && now >= c.transfers.until && r.observed(m).Steady {
			to, highest = m.ID, c.Priority
		}
	}
	if to != 0 && len(r.transfers) == 0 {
		r.offer.yieldsUntil = now + 2*r.electionTimeout()
		t := &Ticket{Since: now, Deadline: r.offer.yieldsUntil, own: yielding{to}}
		r.moveLeader(transfer{t, to}, to, "it has a higher --leader-priority")
	}
}
