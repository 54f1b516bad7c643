package contacts

import (
	"math"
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

// tickOffer runs at the beginning of each tick.
func (b *Book) tickOffer(now time.Duration, me Self) {
	o := &b.offer
	if !me.Healthy || me.Slow || now-b.now > b.cfg.ElectionTimeout {
		o.healthySince = now
	}
	if o.led && me.LeadTerm == 0 && now > o.yieldsUntil {
		o.withdrawn.begin(now)
	}
	o.led = me.LeadTerm != 0
}

func (b *Book) offersToLead() bool {
	return b.now >= max(b.offer.healthySince+offerAfter, b.offer.withdrawn.until)
}

// Preferred returns the voter with the highest priority, if that is above this member's, or 0.
func (b *Book) Preferred(now time.Duration, me Self) cluster.ID {
	to, highest := cluster.ID(0), b.cfg.Priority
	for _, m := range me.View.Cluster.Members() {
		if c := b.contact(m.ID); c.Priority > highest && c.Offers && b.reports(m.ID) &&
			!m.IsLearner && now >= c.transfers.until && b.observed(me, m).Steady {
			to, highest = m.ID, c.Priority
		}
	}
	return to
}

// Yields tells that this member hands over to the preferred one. It returns when that has failed.
func (b *Book) Yields(now time.Duration) (until time.Duration) {
	b.offer.yieldsUntil = now + 2*b.cfg.ElectionTimeout
	return b.offer.yieldsUntil
}

// TransferFailed tells that a preferred member has not taken over.
func (b *Book) TransferFailed(to cluster.ID) { b.contact(to).transfers.begin(b.now) }

// Priority ranks a member as a successor. One that says that it is sick comes last.
func (b *Book) Priority(id cluster.ID) int {
	if b.reports(id) && !b.contact(id).Healthy {
		return math.MinInt
	}
	return b.contact(id).Priority
}
