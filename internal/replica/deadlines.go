package replica

import (
	"math"
	"time"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Deadlines watches when leases end. It is given the time. Every member watches, so that whoever
// comes to lead knows; only a leader acts on it, by proposing what Tick hands back.
//
// What members see in the log they count from the moment they apply it. So where there are several
// members a renewal goes through the log before it is answered. A member on its own renews without:
// Renew tells when that is not enough.
//
// How long a lease has left survives a restart through checkpoints, which the leader proposes for
// leases that nobody renews: a renewed lease is at its full TTL anyway and costs nothing. The
// renewal of a lease that was checkpointed has to take the checkpoint back before it is answered,
// or a crash could end the lease early.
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
}

type deadline struct {
	lease      lease.Lease
	ends       time.Duration
	checkpoint time.Duration // when the next one is due
	retry      time.Duration // of a revoke under way, 0 if none
	pos        int32         // in deadlineTable.queue
	proposed   int16         // checkpoints with a remaining time that are not applied yet
	graced     bool          // it has had graceTime since its last renewal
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
	graceTime      = 500 * time.Millisecond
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

// Reset starts over with the leases of a machine that was just opened.
func (d *Deadlines) Reset(now time.Duration, each func(func(lease.Lease) bool)) {
	d.leases = deadlineTable{}
	each(func(l lease.Lease) bool {
		d.Set(now, l)
		return true
	})
}

// Lead begins to act: this member has become the leader. A lease that is about to end is given
// graceTime after delay, in which its holder may find the new leader. It gets that once, or quick
// elections could keep it for ever.
func (d *Deadlines) Lead(now, delay time.Duration) {
	now = d.clock.at(now)
	d.leases.requeue(func(e *deadline) time.Duration {
		if ends := now + delay + graceTime; e.ends < ends && !e.graced {
			e.ends, e.graced = ends, true
		}
		e.checkpoint = now + d.checkpointInterval(e.lease.TTL)
		e.retry, e.proposed = 0, 0
		return e.next()
	})
}

// RenewAll gives every lease its full TTL. A leader that is an etcd renews leases in its memory,
// and the log does not tell. When it stops leading, each lease may have just been renewed.
func (d *Deadlines) RenewAll(now time.Duration) {
	for _, q := range d.leases.queue {
		d.leases.at(q.slot).renew(d.clock.at(now))
	}
}

// Set takes note of a lease that was granted or checkpointed. The checkpoint of another member can
// shorten a deadline: the clock here also stops while only this member is cut off.
func (d *Deadlines) Set(now time.Duration, l lease.Lease) {
	now = d.clock.at(now)
	if e, ok := d.leases.get(l.ID); ok {
		e.lease = l
		switch {
		case l.RemainingSeconds <= 0:
		case e.proposed > 0:
			e.proposed--
		case !d.BesideEtcd: // an etcd may have renewed the lease since, without the log
			e.ends = min(e.ends, now+seconds(l.RemainingSeconds))
		}
		return
	}
	left := l.TTL
	if l.RemainingSeconds > 0 {
		left = l.RemainingSeconds
	}
	e := deadline{lease: l, ends: now + seconds(left)}
	e.checkpoint = now + d.checkpointInterval(l.TTL)
	d.leases.add(e, e.next())
}

// Renewed takes note of a renewal that the log holds.
func (d *Deadlines) Renewed(now time.Duration, l lease.Lease) {
	d.Set(now, l)
	e, _ := d.leases.get(l.ID)
	e.renew(d.clock.at(now))
}

// Follow takes note of what entries have done to leases.
func (d *Deadlines) Follow(now time.Duration, events []machine.LeaseEvent) {
	for _, e := range events {
		switch e.What {
		case machine.LeaseRevoked:
			d.Forget(e.Lease.ID)
		case machine.LeaseRenewed:
			d.Renewed(now, e.Lease)
		default:
			d.Set(now, e.Lease)
		}
	}
}

// renew leaves the queue as it is: Tick finds out that there is nothing to do yet.
func (e *deadline) renew(now time.Duration) {
	e.ends, e.graced = max(e.ends, now+seconds(e.lease.TTL)), false
	e.checkpoint = now + max(seconds(e.lease.TTL)/5*2, minCheckpoint)
}

// next is the time at which Tick may have something to do.
func (e *deadline) next() time.Duration {
	return min(e.ends, (e.checkpoint + checkpointStep - 1).Truncate(checkpointStep))
}

// over reports whether the lease's time is over, or its end was asked for: a renewal that was under
// way by then may be in the log before that, but no later one is of use.
func (e *deadline) over(now time.Duration) bool { return now >= e.ends || now < e.retry }

// Forget drops a lease that was revoked.
func (d *Deadlines) Forget(id int64) { d.leases.remove(id) }

// Renewal is the outcome of Renew.
type Renewal struct {
	TTLSeconds int64
	Known      bool
	Expired    bool // its time is over: the revoke is on its way
	Reset      bool // a checkpoint has to be taken back before the renewal may be answered
}

// Renew gives a lease its full TTL again, on a member that is alone.
func (d *Deadlines) Renew(now time.Duration, id int64) Renewal {
	now = d.clock.at(now)
	e, ok := d.leases.get(id)
	if !ok {
		return Renewal{}
	}
	if e.over(now) {
		return Renewal{Known: true, Expired: true}
	}
	e.renew(now)
	return Renewal{TTLSeconds: e.lease.TTL, Known: true,
		Reset: e.lease.RemainingSeconds > 0 || e.proposed > 0}
}

// Alive tells of a lease that is about to be renewed through the log. Its time may be over. If it
// is not, the lease has its full TTL again here: what this member asks for as the leader must not
// come between the renewal and its answer. A member that leads no more by the time of the renewal
// asks for nothing.
func (d *Deadlines) Alive(now time.Duration, id int64) (r Renewal) {
	now = d.clock.at(now)
	if e, ok := d.leases.get(id); ok {
		r = Renewal{TTLSeconds: e.lease.TTL, Known: true, Expired: e.over(now)}
		if !r.Expired {
			e.renew(now)
		}
	}
	return r
}

// Ending reports whether a lease is gone or over, or its end was asked for.
func (d *Deadlines) Ending(now time.Duration, id int64) bool {
	e, ok := d.leases.get(id)
	return !ok || e.over(d.clock.at(now))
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
		case e.ends <= now:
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
			// Noted at once: a renewal that comes before the entry is applied has to take it back
			// as well. An earlier renewal may overwrite e.lease meanwhile.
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
	return max(min(seconds(ttlSeconds)/32, maxCheckpoint), minCheckpoint,
		time.Duration(d.Len())*time.Second/checkpointRate)
}

// seconds converts a TTL. The largest TTL is some 285 years and fits, with room for the age of a
// process.
func seconds(s int64) time.Duration { return time.Duration(min(s, lease.MaxTTL)) * time.Second }
