package integrity

import (
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A deep check begins every deepEvery for each deepBytes of the database, and at least every
	// maxDeepEvery. That leaves it the time to end within an hour, and within a day.
	deepEvery    = 55 * time.Minute
	deepBytes    = 1 << 30
	maxDeepEvery = 12 * time.Hour
	// deepDelay keeps a deep check away from an election, and from a check that missed a member.
	deepDelay = time.Minute
)

// deepSchedule says when all members read all their records.
type deepSchedule struct {
	began     time.Duration // the last check
	ended     time.Duration
	notBefore time.Duration
	urgent    bool // another comparison has left a doubt
}

func deepInterval(inUse int64) time.Duration {
	scaled := float64(deepEvery) * max(1, float64(inUse)/deepBytes)
	return time.Duration(min(scaled, float64(maxDeepEvery)))
}

func (d *deepSchedule) due(now time.Duration, cfg *Config, inUse int64) bool {
	switch {
	case d.urgent && now >= d.notBefore:
		return true
	case cfg.CheckEvery > 0 && now-d.ended >= cfg.CheckEvery:
		return true
	case cfg.CheckEvery > 0 && cfg.CompareEvery <= 0: // the operator has chosen only this pace
		return false
	}
	return now >= d.notBefore && now-d.began >= deepInterval(inUse)
}

func (d *deepSchedule) done(began, ended time.Duration) {
	d.began, d.ended, d.notBefore = began, ended, ended+max(deepDelay, ended-began)
}

// standBy is for a member whose leader makes the checks.
func (d *deepSchedule) standBy(now time.Duration) { d.notBefore = now + deepDelay }

// hurry has the next check begin at once.
func (d *deepSchedule) hurry() { d.urgent, d.notBefore = true, 0 }

// comparePresent is the deep check: it compares the present data of all members.
func (c *Checker) comparePresent(now time.Duration) {
	if c.checking || !c.deep.due(now, &c.cfg, c.Self().InUse) {
		return
	}
	c.checking, c.deep.urgent = true, false
	c.compareState(now, func(end time.Duration, own poll.Reply, v verdict) {
		c.checking = false
		c.deep.done(now, end)
		if own.Kind == poll.AskHash && own.Err == nil && c.misses.inDoubt() {
			c.deep.urgent = true
		}
		c.accuse(v, own.Hash)
	})
}

// readOwnData is the deep check without a comparison. The member reports the damage that it finds.
func (c *Checker) readOwnData(now time.Duration) {
	me := c.Self()
	if c.checking || me.Damaged || !c.deep.due(now, &c.cfg, me.InUse) {
		return
	}
	c.checking, c.deep.urgent = true, false
	q := presentHash(me.View)
	c.ask(now, q, []cluster.ID{c.cfg.ID}, func(end time.Duration, all []poll.Reply) {
		c.checking = false
		c.deep.done(now, end)
		c.deep.urgent = errors.Is(all[0].Err, wire.ErrCompacted)
	})
}
