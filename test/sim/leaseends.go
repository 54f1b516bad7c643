package sim

import (
	"cmp"
	"time"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// This file computes the latest end of each lease on a member, for checkRevokes. After a grant or a
// renewal in the log, only one election may prolong a lease, and none after a checkpoint.

// resetLeases computes the expected end of every lease in the machine.
func (m *member) resetLeases() {
	m.ends, m.open, m.asked = map[int64]time.Duration{}, map[int64]bool{}, map[int64]bool{}
	m.machine.View().Leases.Each(func(l lease.Lease) bool {
		m.expect(l)
		m.open[l.ID] = l.RemainingSeconds == 0
		return true
	})
}

// expect records that a lease may last for the time of its checkpoint, or else for its TTL.
func (m *member) expect(l lease.Lease) {
	left := time.Duration(cmp.Or(l.RemainingSeconds, l.TTL)) * time.Second
	m.ends[l.ID] = max(m.ends[l.ID], m.w.now+m.takes(left))
}

// leaseEffects updates the expected ends of leases after entries were applied.
func (m *member) leaseEffects(events []machine.LeaseEvent) {
	for _, e := range events {
		switch id := e.Lease.ID; e.What {
		case machine.LeaseRevoked:
			delete(m.ends, id)
			delete(m.open, id)
			delete(m.asked, id)
		case machine.LeaseGranted, machine.LeaseRenewed:
			m.expect(e.Lease)
			m.open[id] = true
		case machine.LeaseCheckpointed:
			if m.open[id] {
				m.expect(e.Lease)
			}
			delete(m.open, id)
		case machine.LeaseTermBegan:
			m.machine.View().Leases.Each(func(l lease.Lease) bool {
				if m.open[l.ID] || m.s.plan.etcd { // an etcd renews all leases without the log
					m.renewed(l)
				}
				return true
			})
			clear(m.open)
		}
	}
}

// renewed records that a lease has its full TTL again.
func (m *member) renewed(l lease.Lease) {
	l.RemainingSeconds = 0
	m.expect(l)
}
