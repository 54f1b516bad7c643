package replica

import (
	"cmp"
	"math"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Deadlines watches when leases end (docs/decisions/leases.md). Every member watches, but only a
// leader acts, by proposing what Tick returns.
//
// A grant or a renewal in the log opens a lease. The leader may renew an open lease in its memory,
// so the other members do not know its deadline. A checkpoint closes the lease, and so does the
// first entry of a term. The leader renews a closed lease only through the log, so all members
// count it down, and no election prolongs it.
//
// Methods take the time of the member. The table has times of the lease clock.
type Deadlines struct {
	clock  leaseClock
	leases deadlineTable
	group  int // how many revokes the next Tick may ask for

	// BesideEtcd is set while an etcd is among the members. An etcd that leads gives a renewed
	// lease only the time of its last checkpoint, and never takes that back. So no checkpoint may
	// hold a remaining time then, and those that do are taken back.
	BesideEtcd bool

	sabotage Sabotage
}

type deadline struct {
	lease      lease.Lease
	ends       time.Duration
	checkpoint time.Duration // when the next one is due
	retry      time.Duration // of a revoke that was proposed in this term, 0 if none
	pos        int32         // in deadlineTable.queue
	proposed   int16         // checkpoints with a remaining time that are not applied yet
	open       bool          // as of the applied entries
}

const (
	// When many leases end together, a leader tries to revoke revokeRate or more in a second. It
	// does so in groups, one after the other. See Pace.
	revokeRate = 40_000
	MinRevokes = 100 // the size of the first group
	maxRevokes = 1000
	// MaxCheckpoints bounds the checkpoints that one Tick asks for.
	MaxCheckpoints = 1000
	// maxWakeups bounds the leases that one Tick looks at. Renewed leases need nothing, but after
	// an election all of them wake at the same time.
	maxWakeups = 2000
	// revokeKeys is the number of keys from which a Tick asks for no further revoke. Other writes
	// wait while they are deleted.
	revokeKeys    = 1000
	revokeRetry   = 7 * time.Second
	minCheckpoint = time.Second
	maxCheckpoint = 5 * time.Minute
	// checkpointRate is how many checkpoints all leases together get in a second, on average.
	checkpointRate = 2000
	// Checkpoints are taken at multiples of checkpointStep, so that many share one entry.
	checkpointStep = 500 * time.Millisecond
	// minSilence is the least time from a grant or a renewal to a checkpoint. A client that renews
	// a short lease on time must not need the log, also when a slow disk has delayed its grant.
	minSilence = 3 * time.Second
)

// Checkpoint is what a leader says is left of a lease.
type Checkpoint struct {
	ID               int64
	RemainingSeconds int64
}

// NewDeadlines returns an empty table, with a clock that runs.
func NewDeadlines() *Deadlines {
	return &Deadlines{group: MinRevokes, clock: leaseClock{stopsAt: math.MaxInt64}}
}

// Reset starts over with the leases of a machine that was just opened. A leader whose database was
// healed keeps what it knows: the database does not show what it has proposed.
func (d *Deadlines) Reset(now time.Duration, each func(func(lease.Lease) bool), leads bool) {
	old := d.leases
	d.leases = deadlineTable{}
	each(func(l lease.Lease) bool {
		if e, ok := old.get(l.ID); ok && leads && e.lease.TTL == l.TTL {
			d.leases.add(*e, e.next())
		} else {
			d.add(d.clock.at(now), l, l.RemainingSeconds == 0 && !leads)
		}
		return true
	})
}

func (d *Deadlines) add(now time.Duration, l lease.Lease, open bool) {
	e := deadline{lease: l, ends: now + seconds(cmp.Or(max(0, l.RemainingSeconds), l.TTL)),
		checkpoint: now + max(d.checkpointInterval(l.TTL), minSilence), open: open}
	d.leases.add(e, e.next())
}

// Follow takes note of what entries have done to leases. afterEtcd tells that an etcd may have led
// before a term that begins. An etcd renews closed leases in its memory, too.
func (d *Deadlines) Follow(now time.Duration, events []machine.LeaseEvent, afterEtcd bool) {
	now = d.clock.at(now)
	for _, x := range events {
		switch e, known := d.leases.get(x.Lease.ID); {
		case x.What == machine.LeaseTermBegan:
			d.closeAll(now, afterEtcd)
		case x.What == machine.LeaseRevoked:
			d.leases.remove(x.Lease.ID)
		case !known:
			d.add(now, x.Lease, x.Lease.RemainingSeconds == 0)
		case x.What == machine.LeaseCheckpointed:
			e.checkpointed(now, x.Lease)
		default:
			e.lease, e.open = x.Lease, true
			e.renew(now)
		}
	}
}

// closeAll begins a term. The last leader may have renewed each open lease a moment ago. A member
// that restarts cannot know that a lease is closed, so the checkpoints follow soon.
func (d *Deadlines) closeAll(now time.Duration, afterEtcd bool) {
	bad := &d.sabotage
	d.leases.requeue(func(e *deadline) time.Duration {
		if e.open && !sabotage.On(bad.ForgetRenewals) || afterEtcd ||
			sabotage.On(bad.ResetDeadlines) {
			e.renew(now)
		}
		e.checkpoint = now + d.checkpointRound()
		e.open, e.retry, e.proposed = e.open && sabotage.On(bad.KeepOpen), 0, 0
		return e.next()
	})
}

// checkpointed closes a lease. A later checkpoint can only shorten the deadline, so that the
// rounding to seconds does not add up. That corrects a member whose clock stopped while it was cut
// off.
func (e *deadline) checkpointed(now time.Duration, l lease.Lease) {
	switch ends := now + seconds(l.RemainingSeconds); {
	case e.proposed > 0:
		e.proposed-- // this member has written it, and may have renewed the lease since
	case e.open:
		e.ends = max(e.ends, ends)
	default:
		e.ends = min(e.ends, ends)
	}
	e.lease, e.open = l, false
}

// renew leaves the queue as it is: Tick finds out that there is nothing to do yet.
func (e *deadline) renew(now time.Duration) {
	e.ends = max(e.ends, now+seconds(e.lease.TTL))
	e.checkpoint = now + max(seconds(e.lease.TTL)/2, minSilence)
}

// next is the time at which Tick may have something to do.
func (e *deadline) next() time.Duration {
	return min(e.ends, (e.checkpoint + checkpointStep - 1).Truncate(checkpointStep))
}

// over reports whether the lease's time is over, or its revoke was proposed. Nobody knows before
// the next term that a revoke is lost.
func (e *deadline) over(now time.Duration) bool { return now >= e.ends || e.retry != 0 }

// Renew gives a lease its full TTL again in this member's memory. It returns the TTL, 0 for an
// unknown lease, or wire.LeaseEnding. If closed is set, the response has to wait until the log has
// the renewal. Meanwhile the new deadline keeps a revoke or a checkpoint from contradicting it.
func (d *Deadlines) Renew(now time.Duration, id int64) (ttlSeconds int64, closed bool) {
	now = d.clock.at(now)
	e, ok := d.leases.get(id)
	if !ok {
		return 0, false
	}
	if e.over(now) {
		return wire.LeaseEnding, false
	}
	e.renew(now)
	return e.lease.TTL, !e.open || e.proposed > 0 && !sabotage.On(d.sabotage.OvertakeCheckpoints)
}

// Remaining is how long the lease has left, negative once it is over.
func (d *Deadlines) Remaining(now time.Duration, id int64) (time.Duration, bool) {
	e, ok := d.leases.get(id)
	if !ok {
		return 0, false
	}
	return e.ends - d.clock.at(now), true
}

// Len is the number of leases watched.
func (d *Deadlines) Len() int { return len(d.leases.queue) }

// Tick returns the next group of leases to revoke, and the checkpoints to take. count returns the
// number of keys of a lease, up to a limit.
func (d *Deadlines) Tick(
	now time.Duration, count func(id int64, limit int) int,
) (revoke []int64, checkpoints []Checkpoint) {
	now = d.clock.at(now)
	keys := 0
	for range maxWakeups {
		if !d.due(now) || len(revoke) == d.group || keys >= revokeKeys ||
			len(checkpoints) == MaxCheckpoints {
			break
		}
		e := d.leases.at(d.leases.queue[0].slot)
		wake := e.next()
		switch {
		case e.over(now):
			if e.retry <= now {
				revoke = append(revoke, e.lease.ID)
				keys += count(e.lease.ID, revokeKeys)
				e.retry = now + revokeRetry
			}
			wake = e.retry
		case e.checkpoint <= now:
			left := int64((e.ends - now + time.Second - 1) / time.Second)
			if d.BesideEtcd {
				left = 0
			}
			if left > 0 || e.lease.RemainingSeconds > 0 {
				checkpoints = append(checkpoints, Checkpoint{e.lease.ID, left})
			}
			// Noted at once: a renewal that comes before the entry is applied needs the log, too.
			if e.lease.RemainingSeconds = left; left > 0 {
				e.proposed++
			}
			e.checkpoint = now + d.checkpointInterval(e.lease.TTL)
			wake = e.next()
		}
		d.leases.delayFirst(wake)
	}
	return revoke, checkpoints
}

// Pace sets the size of the next group from the time that the last one took until it was applied.
// A write of a client waits for a group. So groups are small where writes are fast. They are large
// with a slow disk, network or processor. They grow in steps, so one slow sync changes little.
func (d *Deadlines) Pace(took time.Duration) {
	needed := int(min(took/(time.Second/revokeRate), maxRevokes))
	d.group = max(MinRevokes, min(needed, d.group+d.group/2))
}

// Dropped tells that the checkpoints of the last Tick will never be applied.
func (d *Deadlines) Dropped(checkpoints []Checkpoint) {
	for _, c := range checkpoints {
		if e, ok := d.leases.get(c.ID); ok && c.RemainingSeconds > 0 {
			e.proposed--
		}
	}
}

// Due reports whether Tick has more to do.
func (d *Deadlines) Due(now time.Duration) bool { return d.due(d.clock.at(now)) }

func (d *Deadlines) due(leaseTime time.Duration) bool {
	return d.Len() > 0 && d.leases.queue[0].wake <= leaseTime
}

func (d *Deadlines) checkpointInterval(ttlSeconds int64) time.Duration {
	return max(min(seconds(ttlSeconds)/32, maxCheckpoint), minCheckpoint, d.checkpointRound())
}

// checkpointRound is the time in which each lease may get one checkpoint.
func (d *Deadlines) checkpointRound() time.Duration {
	return time.Duration(d.Len()) * time.Second / checkpointRate
}

// seconds converts a TTL. The largest TTL is some 285 years and fits, with room for the age of a
// process.
func seconds(s int64) time.Duration { return time.Duration(min(s, lease.MaxTTL)) * time.Second }
