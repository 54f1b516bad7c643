package sim

import (
	"slices"
	"time"
)

// outageCounted is how much of the time without a leader may count against leases. Members need
// some ticks to notice it.
const outageCounted = 6 * tick

// creditOutages adds the time without a working leader to what each lease is promised. since is
// when that time began. It repeats itself.
func (s *system) creditOutages(since time.Duration) {
	now := s.w.now
	if slices.ContainsFunc(s.members, func(m *member) bool {
		return m.up && m.isActingLeader() && now >= m.paused || now-max(m.acted, m.resumed) <= tick
	}) {
		since = now
	}
	// Late messages of a dead leader look like a working cluster.
	since = max(since, s.truth.leases.leaderHeard)
	if now-since > outageCounted {
		for _, t := range s.truth.leases.now {
			if t.ended == 0 && t.promised > now {
				t.promised += tick
			}
		}
	}
	s.w.after(tick, func() { s.creditOutages(since) })
}

// followLeaseClock moves the expected ends of leases by the time that the member has not counted.
// The tests in leaseclock_test.go bound that time.
func (m *member) followLeaseClock() {
	stopped := m.shared.LeaseClockStoppedFor(m.local())
	if d := stopped - m.leaseClockStoppedFor; d > 0 {
		for id := range m.ends {
			m.ends[id] += m.takes(d)
		}
	}
	m.leaseClockStoppedFor = stopped
}
