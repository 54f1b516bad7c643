package cairntest

import (
	"time"

	"github.com/cairn-kv/cairn/client"
)

// A server cannot see which leases a client keeps alive: the stream stays open after a KeepAlive
// has ended, and the next renewal may be hours away. So the clock announces a short TTL for each
// lease. A client that keeps the lease alive renews it after a third of that time.
const (
	announcedTTL = 3 * time.Second
	// settleTime lets the last renewals of a client arrive, and the end of its stream.
	settleTime = 100 * time.Millisecond
	// firstRenewalWithin is twice the period in which etcd's client looks for new leases.
	firstRenewalWithin = time.Second
	// reconnectWithin is the time for a client to open a new stream after a member has stopped.
	reconnectWithin = 3 * time.Second
	// The roll call counts its pauses, and not the real time. If the whole process stands still,
	// the clients then get their turn before the wait ends.
	rollCallPause = 10 * time.Millisecond
)

// evidence is what a roll call knows of a lease at one moment.
type evidence struct {
	waited         time.Duration
	renewed        bool // since the roll call has begun
	unaskable      bool // an open stream that takes no announcement has renewed it
	answerDue      bool // an open stream has got an announcement, whose TTL is not over
	displaced      bool
	firstMayFollow bool // the jump would end it, and its client may not have sent a renewal yet
}

// verdict says whether a client keeps the lease alive. known is false if the roll call must wait.
func (e evidence) verdict() (kept, known bool) {
	switch {
	case e.renewed:
		return true, true
	case e.unaskable: // such libraries close the stream of a lease that they give up
		return true, true
	case e.answerDue:
		return false, false
	case e.displaced && e.waited < reconnectWithin:
		return false, false
	case e.firstMayFollow && e.waited < firstRenewalWithin:
		return false, false
	default:
		return false, true
	}
}

// question asks whether a client at Endpoint keeps one lease alive.
type question struct {
	id             client.LeaseID
	ttl            time.Duration // to announce
	firstMayFollow bool
	renewalsBefore int
	asked          map[*stream]time.Duration // when each stream has got the announcement
}

// rollCall returns the leases that clients at Endpoint keep alive, before a jump by d.
func (k *clock) rollCall(
	d time.Duration, ttls map[client.LeaseID]time.Duration,
) map[client.LeaseID]bool {
	if len(k.questions(d, ttls)) == 0 {
		return nil
	}
	time.Sleep(settleTime)
	kept := map[client.LeaseID]bool{}
	open := k.questions(d, ttls)
	for waited := time.Duration(0); len(open) > 0; waited += rollCallPause {
		var undecided []*question
		for _, q := range open {
			for _, s := range k.streamsToAsk(q) {
				q.asked[s] = waited
				s.announce(int64(q.id), int64(q.ttl/time.Second))
			}
			isKept, known := k.decide(q, waited)
			kept[q.id] = isKept
			if !known {
				undecided = append(undecided, q)
			}
		}
		open = undecided
		time.Sleep(rollCallPause)
	}
	return kept
}

// questions leaves out the leases of which the clock knows enough.
func (k *clock) questions(d time.Duration, ttls map[client.LeaseID]time.Duration) []*question {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []*question
	for id, ttl := range ttls {
		l := k.lease(id)
		if ttl == 0 || l.kept() {
			continue
		}
		ends := k.ahead+d-l.renewed >= ttl
		q := &question{id: id, ttl: min(ttl, announcedTTL), renewalsBefore: l.renewals,
			asked: map[*stream]time.Duration{}}
		// A client with an open stream may delay a new lease, and one without may still connect.
		q.firstMayFollow = ends && (len(k.streams) > 0 || (!l.own && l.renewals == 0))
		if q.firstMayFollow || (ends && !l.own) || l.displaced || k.hasStream(id) {
			all = append(all, q)
		}
	}
	return all
}

func (k *clock) hasStream(id client.LeaseID) bool {
	for s := range k.streams {
		if s.leases[id] {
			return true
		}
	}
	return false
}

func (k *clock) streamsToAsk(q *question) (streams []*stream) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for s := range k.streams {
		// A new stream does not show which leases its client has. A very young one may be that of a
		// KeepAliveOnce, which would take the announcement for its response.
		mayBeSuccessor := k.lease(q.id).displaced && time.Since(s.opened) >= settleTime
		if _, asked := q.asked[s]; !asked && s.askable && (s.leases[q.id] || mayBeSuccessor) {
			streams = append(streams, s)
		}
	}
	return streams
}

// decide returns the verdict on a lease. Once that is known, the next roll call asks only the
// streams that still keep the lease alive.
func (k *clock) decide(q *question, waited time.Duration) (kept, known bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l := k.lease(q.id)
	e := evidence{waited: waited, renewed: l.renewals > q.renewalsBefore, displaced: l.displaced,
		firstMayFollow: q.firstMayFollow}
	for s := range k.streams {
		at, asked := q.asked[s]
		e.answerDue = e.answerDue || (asked && waited < at+q.ttl)
		e.unaskable = e.unaskable || (!s.askable && s.leases[q.id])
	}
	kept, known = e.verdict()
	if known {
		l.displaced = false
	}
	if known && !kept {
		for s := range k.streams {
			delete(s.leases, q.id)
		}
	}
	return kept, known
}
