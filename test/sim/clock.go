package sim

import "time"

// clock is a member's monotonic clock. It starts with the member and never goes back. It may run
// too fast or too slow, and it may jump ahead.
type clock struct {
	rate  float64
	base  time.Duration // the clock's time at the moment since
	since time.Duration
}

func (c *clock) at(now time.Duration) time.Duration {
	return c.base + time.Duration(float64(now-c.since)*c.rate)
}

// local returns the member's monotonic time.
func (m *member) local() time.Duration { return m.clock.at(m.w.now) }

// takes converts a duration on the member's clock to virtual time.
func (m *member) takes(d time.Duration) time.Duration {
	return time.Duration(float64(d) / m.clock.rate)
}

// jump moves the member's clock ahead.
func (m *member) jump(d time.Duration) {
	m.clock.base, m.clock.since = m.local()+d, m.w.now
	m.armed, m.resumed = 0, m.w.now // for the member a jump looks like a pause
	m.s.jumped += d
	m.truth().leases.jumped(d)
	for _, id := range sortedKeys(m.ends) {
		m.ends[id] -= d
	}
}

// later runs f after d of virtual time, unless the member has stopped or restarted by then.
func (m *member) later(d time.Duration, f func() error) {
	life := m.life
	m.w.after(d, func() { m.enter(life, f) })
}

// enter runs f on the member if it is still in the given life. If the member is paused, f runs
// afterwards.
func (m *member) enter(life int, f func() error) {
	if !m.up || m.life != life {
		return
	}
	if m.w.now < m.paused || len(m.backlog) > 0 {
		m.backlog = append(m.backlog, f)
		return
	}
	m.do(f)
}

func (m *member) do(f func() error) {
	if err := f(); err != nil {
		fail("member", "%v: %w", m, err)
	}
}

// pause stops all work of the member for d. resume continues it.
func (m *member) pause(d time.Duration) {
	m.paused = max(m.paused, m.w.now+d)
	m.w.after(m.paused-m.w.now, m.resume)
}

// resume ends a pause and runs the work that arrived during the pause.
func (m *member) resume() {
	if !m.up || m.w.now < m.paused {
		return
	}
	m.resumed = m.w.now
	for life := m.life; len(m.backlog) > 0 && m.life == life; {
		f := m.backlog[0]
		m.do(f)
		if m.life == life {
			m.backlog = m.backlog[1:]
		}
	}
}

// arm schedules an event for the replica's next tick.
func (m *member) arm() {
	at := m.replica.NextWork()
	if at == m.armed {
		return
	}
	m.armed = at
	m.alarm++
	alarm := m.alarm
	m.later(m.takes(at-m.local())+time.Microsecond, func() error {
		if alarm != m.alarm {
			return nil
		}
		m.armed = 0
		return m.pump()
	})
}
