package sim

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// leaseBook records all leases and what clients were told about them.
type leaseBook struct {
	s         *system
	now       map[int64]*leaseRecord  // the last lease of each ID, which may have ended
	byRequest map[uint64]*leaseRecord // the lease of a grant or renewal request
	revokes   map[uint64]bool         // revoke requests of clients

	leaderHeard time.Duration // when a member last got a heartbeat or entries
}

// leaseRecord describes one lease from its grant to its end.
type leaseRecord struct {
	id       int64
	ttl      time.Duration
	granted  time.Duration
	promised time.Duration // the lease must not expire before this time
	logged   time.Duration // when a member first applied its last renewal
	ended    time.Duration // 0 while the lease exists
	asked    bool          // a client has asked to revoke it
}

// effects records the lease events of an applied entry.
func (b *leaseBook) effects(eff *machine.Effects, before *machine.View) {
	for _, e := range eff.Leases {
		var request uint64
		if len(eff.Results) > 0 {
			request = eff.Results[0].ID
		}
		id := e.Lease.ID
		switch e.What {
		case machine.LeaseGranted:
			b.s.rep.Grants++
			b.now[id] = &leaseRecord{id: id, ttl: time.Duration(e.Lease.TTL) * time.Second,
				granted: b.s.w.now}
			b.byRequest[request] = b.now[id]
		case machine.LeaseRenewed:
			b.byRequest[request] = b.now[id]
			b.now[id].logged = b.s.w.now
		case machine.LeaseRevoked:
			t := b.now[id]
			t.ended = b.s.w.now
			t.asked = t.asked || b.revokes[request]
			if !t.asked {
				b.s.rep.Expired++
			}
			b.s.w.note("lease %d ends", id)
			b.check(t)
			b.keysGone(eff, before, e.Lease)
		}
	}
}

// keysGone checks that the end of a lease deletes all its keys in one revision.
func (b *leaseBook) keysGone(eff *machine.Effects, before *machine.View, l lease.Lease) {
	keys := before.Leases.Keys(l.ID)
	if len(keys) != len(eff.Changes) {
		fail("lease", "lease %d ended with %d keys, but its end made %d changes", l.ID, len(keys),
			len(eff.Changes))
	}
	for i, c := range eff.Changes {
		if !c.Deleted() || c.KV.Key() != keys[i] || c.Rev.Main != eff.Changes[0].Rev.Main {
			fail("lease", "the end of lease %d changed %v, want the deletion of %q", l.ID,
				c.KV.Key(),
				keys[i])
		}
	}
}

// promise records that a client was told that a lease lasts for ttl, counted from the client's
// request. asked is the time of the request, and jumped the sum of all clock jumps at that time.
func (b *leaseBook) promise(t *leaseRecord, asked, jumped, ttl time.Duration) {
	until := asked + time.Duration(float64(ttl)/(1+b.s.plan.skew)) - (b.s.jumped - jumped)
	t.promised = max(t.promised, until)
	b.check(t)
}

// check checks that a lease has not expired earlier than a client was told.
func (b *leaseBook) check(t *leaseRecord) {
	if t.ended > 0 && !t.asked && t.ended < t.promised-time.Millisecond {
		fail("lease", "lease %d ended at %v, which is %v too early", t.id, t.ended,
			t.promised-t.ended)
	}
}

// checkLogged checks a renewal that got its response. Below level 4, a member may run a release
// that counts from the last renewal in the log. A member that is alone has nobody to tell.
func (b *leaseBook) checkLogged(t *leaseRecord, asked time.Duration) {
	p := &b.s.plan
	if b.s.truth.machine.View().Level() < wire.Level4 && p.voters > 1 && !p.membership &&
		max(t.logged, t.granted) < asked {
		fail("lease", "lease %d was renewed without the log before the upgrade was finished", t.id)
	}
}

// jumped allows all leases to expire earlier by d, because a member's clock has jumped ahead by d.
func (b *leaseBook) jumped(d time.Duration) {
	for _, t := range b.now {
		t.promised -= d
	}
}

// revokeSlack is how long after the end of a lease its leader may take to revoke it. The leader
// looks for expired leases at each tick.
const revokeSlack = time.Second

// checkRevokes checks that an acting leader has asked to revoke all expired leases.
func (m *member) checkRevokes() {
	m.followLeaseClock()
	now := m.w.now
	if !m.isActingLeader() || m.failed || now-m.acted < revokeSlack || now-m.resumed < revokeSlack {
		return
	}
	m.machine.View().Leases.Each(func(l lease.Lease) bool {
		end, ok := m.ends[l.ID]
		if !ok {
			fail("lease", "%v has no expected end for lease %d", m, l.ID)
		}
		if now > end+revokeSlack && !m.asked[l.ID] && m.renewing[l.ID] == 0 {
			fail("lease",
				"%v leads, but has not revoked lease %d, which expired at %v; it is now %v", m,
				l.ID, end, now)
		}
		return true
	})
}

// checkLeasesEnd checks at the end of a run that no expired lease is left.
func (s *system) checkLeasesEnd() {
	l := s.leader()
	if x := s.overdueLease(); x != nil {
		fail("lease", "lease %d expired at %v, but still exists at %v", x.ID, l.ends[x.ID], s.w.now)
	}
	l.machine.View().Leases.Each(func(x lease.Lease) bool {
		if x.RemainingSeconds > x.TTL {
			fail("lease", "the checkpoint of lease %d is larger than its TTL", x.ID)
		}
		return true
	})
}

// overdueLease returns a lease that has expired long ago and still exists, or nil.
func (s *system) overdueLease() (overdue *lease.Lease) {
	l := s.leader()
	if l == nil {
		return nil
	}
	l.machine.View().Leases.Each(func(x lease.Lease) bool {
		if s.w.now > l.ends[x.ID]+2*revokeSlack {
			overdue = &x
		}
		return overdue == nil
	})
	return overdue
}
