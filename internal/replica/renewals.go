package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// MaxLeaseRequests bounds the renewals and questions about leases that wait.
	MaxLeaseRequests = 100_000
	// maxRenewals bounds the renewals of one entry of the log.
	maxRenewals = 5000
	// applyWait is how long a request may wait until a new leader has applied everything before its
	// term.
	applyWait = time.Second
	// scanPause is the time between the parts of a scan of leases that has nothing to propose.
	scanPause = time.Millisecond
)

// leaseRequest is a request that only the leader can serve: to renew a lease, or to tell how long
// it has left.
type leaseRequest struct {
	ticket *Ticket
	lease  int64
	renew  bool
	// checked is set once everything is applied here that was acknowledged before the request. Only
	// then it is certain that an unknown lease does not exist: a member that has applied the grant
	// earlier may have told the client of it.
	checked bool
	ttl     int64 // in seconds, while the renewal is in the log
}

// leaseRequests are the requests that are not answered yet.
type leaseRequests struct {
	scan     bool            // the next Work scans the deadlines
	scanning bool            // a leaseScan is under way
	applied  *Ticket         // of the leaseScan that was just applied, or nil
	resume   time.Duration   // when the scan goes on after a scanPause; 0 for never
	fresh    []*leaseRequest // not looked at yet
	waiting  []*leaseRequest // for a leader, or for what it has to apply
	again    bool            // something has happened that they may have waited for
	next     []*leaseRequest // for the next entry that renews leases
	renewal  *renewal        // the entry under way, nil if there is none
	revoked  []int64         // by the last scan; of Sabotage.RevokeTwice
}

func (ls *leaseRequests) count() int { return len(ls.fresh) + len(ls.waiting) + len(ls.next) }

// renewal is one entry of the log that renews several leases. While it is under way, later requests
// wait for the next one.
type renewal struct {
	requests []*leaseRequest
	answered bool
	err      error
	missing  []int64 // leases that had ended before the entry took effect
}

// Renew gives a lease its full TTL again. The answer has the TTL in Seconds, or 0 if there is no
// such lease. If the lease's time is over, Seconds is wire.LeaseEnding. If another member leads,
// Ask names it.
func (r *Replica) Renew(t *Ticket, lease int64) {
	r.askLease(&leaseRequest{ticket: t, lease: lease, renew: true})
}

// TimeToLive answers how long a lease has left, in Left; that is negative once its time is over.
// Found is false if there is no such lease. If another member leads, Ask names it.
func (r *Replica) TimeToLive(t *Ticket, lease int64) {
	r.askLease(&leaseRequest{ticket: t, lease: lease})
}

func (r *Replica) askLease(q *leaseRequest) {
	switch {
	case r.closed != nil:
		r.answerLease(Answer{Ticket: q.ticket, Err: r.closed})
	case r.leases.count() >= MaxLeaseRequests:
		r.answerLease(Answer{Ticket: q.ticket, Err: wire.ErrTooManyRequests})
	default:
		r.leases.fresh = append(r.leases.fresh, q)
	}
}

// serveLeaseRequests answers the requests that need not wait any more, and renews what it may.
func (r *Replica) serveLeaseRequests(now time.Duration) {
	ls := &r.leases
	if x := ls.renewal; x != nil && x.answered {
		ls.renewal = nil
		r.renewed(now, x)
	}
	all := ls.fresh
	ls.fresh = nil
	if ls.again {
		all = append(ls.waiting, all...)
		ls.waiting, ls.again = nil, false
	}
	for _, q := range all {
		switch r.serveLease(now, q) {
		case waits:
			ls.waiting = append(ls.waiting, q)
		case throughLog:
			ls.next = append(ls.next, q)
		}
	}
	if n := min(len(ls.next), maxRenewals); n > 0 && ls.renewal == nil {
		r.renewThroughLog(now, ls.next[:n:n])
		ls.next = slices.Clone(ls.next[n:])
	}
}

// step is what becomes of a lease request for now.
type step int

const (
	answered   step = iota
	waits           // until something changes
	throughLog      // the renewal has to be in the log before it is answered
)

func (r *Replica) serveLease(now time.Duration, q *leaseRequest) step {
	if r.leadTerm == 0 {
		if r.leader == 0 {
			return waits
		}
		r.answerLease(Answer{Ticket: q.ticket, Ask: r.leader})
		return answered
	}
	if !r.acts() {
		return waits
	}
	// A member that is alone renews a lease in its memory. Otherwise the other members have to know
	// of the renewal before the holder does.
	local := r.node.KnowsAll() || sabotage.On(r.cfg.Sabotage.LocalRenewals)
	var x Renewal
	var left time.Duration
	r.shared.withDeadlines(func(d *Deadlines) {
		switch {
		case !q.renew:
			left, x.Known = d.Remaining(now, q.lease)
		case local:
			x = d.Renew(now, q.lease)
		default:
			x = d.Alive(now, q.lease)
		}
	})
	switch {
	case !x.Known && q.checked:
		r.answerLease(Answer{Ticket: q.ticket})
		return answered
	case !x.Known:
		t := &Ticket{Since: now, Deadline: q.ticket.Deadline, own: q}
		r.Read(t)
		return answered // noteOwn puts it back
	case !q.renew:
		r.answerLease(Answer{Ticket: q.ticket, Found: true, Left: left})
		return answered
	case x.Expired:
		r.answerLease(Answer{Ticket: q.ticket, Seconds: wire.LeaseEnding})
		return answered
	case x.Reset || !local:
		// Also for a member that is alone if the log holds a checkpoint: it would end the lease
		// early after a crash.
		q.ttl = x.TTLSeconds
		return throughLog
	}
	r.event(&LeasesRenewed{Count: 1})
	r.answerLease(Answer{Ticket: q.ticket, Found: true, Seconds: x.TTLSeconds})
	return answered
}

func (r *Replica) answerLease(a Answer) { r.pending.Answers = append(r.pending.Answers, a) }

// renewThroughLog proposes one entry that renews the leases of all requests.
func (r *Replica) renewThroughLog(now time.Duration, all []*leaseRequest) {
	x := &renewal{requests: all}
	r.leases.renewal = x
	q := &pb.LeaseCheckpointRequest{Checkpoints: make([]*pb.LeaseCheckpoint, len(all))}
	for i, one := range all {
		q.Checkpoints[i] = &pb.LeaseCheckpoint{ID: one.lease}
	}
	t := &Ticket{Since: now, Deadline: now + r.cfg.RequestTimeout, own: x}
	r.proposeOwn(t, r.leadTerm, wire.KindLeaseCheckpoint, q)
}

// renewed answers the requests of an entry that has taken effect, or has not.
func (r *Replica) renewed(now time.Duration, x *renewal) {
	if x.err == ErrTermOver {
		r.leases.fresh = append(x.requests, r.leases.fresh...) // the next leader decides
		return
	}
	if sabotage.On(r.cfg.Sabotage.TrustRenewals) {
		x.missing = nil
	}
	slices.Sort(x.missing)
	count := 0
	for _, q := range x.requests {
		_, gone := slices.BinarySearch(x.missing, q.lease)
		ending := false
		if x.err == nil && !gone {
			r.shared.withDeadlines(func(d *Deadlines) { ending = d.Ending(now, q.lease) })
			ending = ending && !sabotage.On(r.cfg.Sabotage.TrustRenewals)
		}
		switch {
		case x.err != nil:
			r.answerLease(Answer{Ticket: q.ticket, Err: x.err})
		case gone:
			r.answerLease(Answer{Ticket: q.ticket})
		case ending:
			// Its end was asked for while the renewal was on its way.
			r.answerLease(Answer{Ticket: q.ticket, Seconds: wire.LeaseEnding})
		default:
			count++
			r.answerLease(Answer{Ticket: q.ticket, Found: true, Seconds: q.ttl})
		}
	}
	if count > 0 {
		r.event(&LeasesRenewed{Count: count})
	}
}

// expireLeaseRequests ends the waits that have lasted too long.
func (r *Replica) expireLeaseRequests(now time.Duration) {
	r.leases.waiting = slices.DeleteFunc(r.leases.waiting, func(q *leaseRequest) bool {
		err := wire.ErrTimeout
		switch {
		case q.ticket.Deadline <= now:
		case r.leadTerm != 0 && !r.acts() && now-max(q.ticket.Since, r.won) >= applyWait:
			err = wire.ErrTimeoutWaitAppliedIndex
		default:
			return false
		}
		r.answerLease(Answer{Ticket: q.ticket, Err: err})
		return true
	})
}

func (r *Replica) failLeaseRequests(err error) {
	all := slices.Concat(r.leases.fresh, r.leases.waiting, r.leases.next)
	if x := r.leases.renewal; x != nil {
		all = append(all, x.requests...)
	}
	r.leases = leaseRequests{}
	for _, q := range all {
		r.answerLease(Answer{Ticket: q.ticket, Err: err})
	}
}

// followLeases keeps the deadlines in step with the table of leases.
func (r *Replica) followLeases(now time.Duration, events []machine.LeaseEvent) {
	if len(events) == 0 {
		return
	}
	besideEtcd := r.leaderIsEtcd || r.besideEtcd()
	r.shared.withDeadlines(func(d *Deadlines) {
		d.BesideEtcd = besideEtcd
		d.Follow(now, events)
	})
}

func (r *Replica) resetDeadlines(now time.Duration) {
	r.shared.withDeadlines(func(d *Deadlines) { d.Reset(now, r.view.Leases.Each) })
	r.leases.again = true
}

// fullTime goes over leases as if no checkpoint had been taken of them.
func fullTime(v lease.View) func(func(lease.Lease) bool) {
	return func(each func(lease.Lease) bool) {
		v.Each(func(l lease.Lease) bool {
			l.RemainingSeconds = 0
			return each(l)
		})
	}
}

// leaseScan is what the replica waits for if more leases are due than one scan takes. The next scan
// follows as soon as this one is applied, so writes of clients get their turn in between.
type leaseScan struct{}

// scanLeases proposes what the deadlines ask for, if this member leads.
func (r *Replica) scanLeases(now time.Duration) {
	var took time.Duration // a new series begins with a small group
	if last := r.leases.applied; last != nil {
		took = now - last.Since
	}
	r.leases.scan, r.leases.resume, r.leases.applied = false, 0, nil
	if !r.acts() || r.failure() != nil || r.leases.scanning {
		return
	}
	besideEtcd := r.besideEtcd()
	r.shared.withDeadlines(func(d *Deadlines) {
		// The lock is held until all is queued: a renewal of a member that is alone must not
		// overtake a checkpoint.
		d.BesideEtcd = besideEtcd
		d.Pace(took)
		revoke, checkpoints := d.Tick(now, r.view.Leases.CountAttached)
		if sabotage.On(r.cfg.Sabotage.RevokeTwice) {
			revoke, r.leases.revoked = append(revoke, r.leases.revoked...), revoke
		}
		var next *Ticket
		switch {
		case !d.Due(now):
		case len(revoke) == 0 && len(checkpoints) == 0:
			r.leases.resume = now + scanPause
		default:
			next = &Ticket{Since: now, Deadline: now + r.electionTimeout(), own: leaseScan{}}
			r.leases.scanning = true
		}
		for _, id := range revoke {
			r.event(&LeaseExpired{ID: id})
			r.proposeOwn(next, r.leadTerm, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: id})
			next = nil
		}
		if len(checkpoints) > 0 {
			q := &pb.LeaseCheckpointRequest{}
			for _, c := range checkpoints {
				q.Checkpoints = append(q.Checkpoints,
					&pb.LeaseCheckpoint{ID: c.ID, Remaining_TTL: c.RemainingSeconds})
			}
			if !r.proposeOwn(next, r.leadTerm, wire.KindLeaseCheckpoint, q) {
				d.Dropped(checkpoints)
			}
		}
	})
}
