package sim

import (
	"errors"
	"maps"
	"time"
)

var errStopping = errors.New("the member stops")

// restart shuts a member down cleanly and starts it again. A leader first transfers its leadership.
func (s *system) restart() {
	m := s.faultTarget()
	if m == nil || m.retiring || m.stopping {
		return
	}
	s.w.note("%v shuts down cleanly and restarts", m)
	m.enter(m.life, m.shutDown)
}

func (m simulated) shutDown() error {
	wait := time.Duration(0)
	if m.leadTerm != 0 {
		m.replica.MoveLeader(m.ticket(ignore), 0)
		wait = m.w.between(0, 200*time.Millisecond)
	}
	m.later(wait, m.stop)
	return m.pump()
}

// stop ends the member in good order. First it answers everybody who waits.
func (m *member) stop() error {
	m.stopping = true
	waiting := maps.Clone(m.tickets)
	m.onLoop(func() { m.replica.Close(errStopping) })
	m.later(m.loopBusyUntil-m.w.now, func() error {
		for t := range waiting {
			if _, open := m.tickets[t]; open {
				fail("stop", "%v stops, and a caller waits for an answer that never comes", m)
			}
		}
		return m.finish()
	})
	return nil
}

// finish writes what is left to the log. It makes the database durable and marks that in the log,
// so that the next start has nothing to replay.
func (m *member) finish() error {
	if m.inProgress != nil && !m.failed {
		m.later(time.Millisecond, m.finish)
		return nil
	}
	if !m.failed && !m.databaseFailed {
		if err := m.markAll(); err != nil {
			m.w.note("%v stops with an error: %v", m, err)
		}
	}
	if err := m.log.Close(); err != nil {
		m.w.note("%v cannot close its log: %v", m, err)
	}
	m.restartSoon()
	return nil
}

// restartSoon completes a stop in good order.
func (m *member) restartSoon() {
	m.end()
	m.s.rep.Restarts++
	m.s.reportDown(m)
	m.w.after(m.w.between(0, 300*time.Millisecond), m.reboot)
}

func (m *member) markAll() error {
	v := m.machine.View()
	if err := m.machine.Engine().Flush(); err != nil {
		return err
	}
	m.flushed = v.Applied
	m.replica.Flushed(m.local(), v)
	if err := m.replica.Work(m.local(), &m.out); err != nil {
		return err
	}
	for left := m.out.Append; len(left) > 0; {
		left = m.current.Next(left)
		for _, s := range m.current.Steps {
			if err := m.step(s); err != nil {
				return err
			}
		}
	}
	return nil
}
