package peer

import (
	"math"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Status describes the connection with a peer.
type Status struct {
	ID        cluster.ID
	URLs      []string
	Temporary bool // the peer is not a known member, but has sent messages
	// Active is set after a stream was opened or a message was sent, until the next failure, as
	// in etcd. Unlike there, a failure does not count if a later contact has outdated it.
	Active      bool
	ActiveSince time.Time // zero if it is not active

	RoundTrip       time.Duration // smoothed; 0 before the first probe
	UsualRoundTrip  time.Duration // median of the latest probes: a pause does not change it
	ClockDifference time.Duration // this member's clock minus the peer's clock
	LastError       error         // the last failure, or nil
	LastErrorAt     time.Time
}

// status is the changing part of a Status.
type status struct {
	mu  sync.Mutex
	now Status
	// armed is set until the loss of the peer is reported.
	armed bool
	// contacts counts the successful contacts. A failed attempt that began before the last contact
	// does not show that the peer is lost.
	contacts uint64
	// roundTrips are those of the latest probes, at most keptProbes.
	roundTrips []time.Duration
}

const keptProbes = 5

func (s *status) get() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// activate records a contact. It returns true if the peer was not active before.
func (s *status) activate(at time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = true
	s.contacts++
	if s.now.Active {
		return false
	}
	s.now.Active, s.now.ActiveSince = true, at
	return true
}

// afterAllContacts is the count of contacts for a failure that no contact can outdate.
const afterAllContacts = math.MaxUint64

// deactivate records the failure of an attempt that began after contactCount contacts, unless a
// later contact has outdated it. It returns true if that has made the peer inactive.
func (s *status) deactivate(at time.Time, err error, contactCount uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.contacts > contactCount {
		return false
	}
	s.now.LastError, s.now.LastErrorAt = err, at
	was := s.now.Active
	s.now.Active, s.now.ActiveSince = false, time.Time{}
	return was
}

// contactCount returns the number of contacts. Callers read it before they dial, and pass it to
// lost or deactivate.
func (s *status) contactCount() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.contacts
}

// lost returns true if the loss of the peer must be reported. It returns false if there was a
// contact since contactCount was called, and if the loss was already reported.
func (s *status) lost(contactCount uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.armed || s.contacts != contactCount {
		return false
	}
	s.armed = false
	return true
}

// probed records the result of a probe.
func (s *status) probed(
	rtt time.Duration, difference func(usual time.Duration) time.Duration,
) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now.RoundTrip == 0 {
		s.now.RoundTrip = rtt
	}
	s.now.RoundTrip += (rtt - s.now.RoundTrip) / 8
	s.roundTrips = append(s.roundTrips[max(0, len(s.roundTrips)+1-keptProbes):], rtt)
	s.now.UsualRoundTrip = slices.Sorted(slices.Values(s.roundTrips))[(len(s.roundTrips)-1)/2]
	if rtt < s.now.UsualRoundTrip+maxClockDifference/2 { // a delayed probe does not tell the time
		s.now.ClockDifference = difference(s.now.UsualRoundTrip)
	}
	return s.now
}

func (p *peer) activated() {
	p.addrs.alive()
	if p.status.activate(time.Now()) {
		p.log.Info("peer became active")
		p.peerMetrics.active(true)
	}
}

// failed records an error. Only the first error after a contact is logged as a warning.
//
// A stream that fails is opened again, which makes the peer active, so it passes afterAllContacts.
// A post passes the count from before it began: if streams have opened since then, no other post
// may follow, and the peer would stay inactive.
func (p *peer) failed(action, source string, err error, contactCount uint64) {
	if p.ctx.Err() != nil {
		return // the peer was removed or the Transport stopped
	}
	if p.status.deactivate(time.Now(), err, contactCount) {
		p.log.Warn("peer became inactive (message send to peer failed)", "action", action, "source",
			source, "error", err.Error())
		p.peerMetrics.active(false)
		p.peerMetrics.lost()
		return
	}
	p.log.Debug("a failure has not changed the status of the peer", "action", action,
		"source", source, "error", err.Error())
}

// connectFailed moves on to the next address of the peer. refused means that nothing listens at
// this one. If this is true for all addresses, raft is told.
func (p *peer) connectFailed(u *url.URL, refused bool, contactCount uint64) {
	if p.addrs.failed(u, refused) && p.ctx.Err() == nil && !p.temporary &&
		p.status.lost(contactCount) {
		p.log.Warn("peer is down: nothing listens at its addresses")
		p.t.cfg.Raft.Down(p.id)
	}
}
