package sim

import (
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// requestTimeout is how long a client waits for an answer.
const requestTimeout = 7 * time.Second

// ticket returns a ticket whose answer calls done. The member has to answer each ticket before it
// stops.
func (m *member) ticket(done func(replica.Answer)) *replica.Ticket {
	t := &replica.Ticket{Since: m.local(), Deadline: m.local() + requestTimeout}
	open := m.tickets
	open[t] = struct{}{}
	t.Owner = func(a replica.Answer) {
		delete(open, t)
		done(a)
	}
	return t
}

// ignore is for a ticket whose answer does not matter.
func ignore(replica.Answer) {}

// answer passes answers to the functions that wait for them.
func answer(all []replica.Answer) {
	for _, a := range all {
		a.Ticket.Owner.(func(replica.Answer))(a)
	}
}

// propose queues a command with the identity of a member, and returns the command's ID. It calls
// done with the result, unless the member stops before; done may be nil.
func (m *member) propose(kind wire.Kind, msg proto.Message, done func(machine.Result)) uint64 {
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(msg)
	must(err)
	return m.submit(auth.Member, kind, body, done)
}

// submit queues a command with any identity. See propose.
func (m simulated) submit(
	id auth.Identity, kind wire.Kind, body []byte, done func(machine.Result),
) uint64 {
	c := wire.Command{ID: m.shared.NextID(), Kind: kind, Body: body, User: id.User,
		AuthRevision: id.Revision}
	m.enqueue(&c, 0, done)
	return c.ID
}

// refuse tells a client that its command has not reached the log.
func (m *member) refuse(err error, done func(machine.Result)) {
	if err != wire.ErrNoRepeats { // the only reason that clients act on
		err = errRefused
	}
	if done != nil {
		m.later(0, func() error { done(machine.Result{Err: err}); return nil })
	}
}

// enqueue hands a command to the replica, if the replica admits it.
func (m simulated) enqueue(c *wire.Command, checked replica.Check, done func(machine.Result)) {
	var t *replica.Ticket
	if done != nil {
		t = m.ticket(func(a replica.Answer) {
			if a.Result != nil { // without a result nobody knows whether the command took effect
				done(*a.Result)
			} else if m.s.noteRefusal(c.ID, a.Err) && a.Err != wire.ErrTimeoutUnsent {
				m.refuse(a.Err, done)
			}
		})
		t.Caller = callerOf(c)
	}
	v := m.admit(t, c, checked)
	if v == (replica.Verdict{}) {
		return
	}
	delete(m.tickets, t)
	switch v.Needs {
	case replica.MeasureDisk: // only the regular measurement looks at the simulated disk
		m.enqueue(c, v.Needs, done)
	case replica.MeasureDatabase:
		m.measureDatabase()
		m.enqueue(c, v.Needs, done)
	case replica.ReadAlarms:
		m.read(func(*machine.View) {
			m.later(0, func() error { m.enqueue(c, v.Needs, done); return m.pump() })
		})
	default:
		m.refuse(v.Err, done)
	}
}

// read makes a linearizable read. It calls done with a state that contains every write acknowledged
// before the call.
func (m simulated) read(done func(*machine.View)) {
	if m.shared.CanReadLocally() && m.w.chance(50) {
		m.later(0, func() error { done(m.machine.View()); return nil })
		return
	}
	t := m.ticket(func(a replica.Answer) {
		if a.Err == nil {
			done(m.machine.View())
		}
	})
	m.onLoop(func() { m.replica.Read(t) })
}

var errNoAnswer = errors.New("the proposal got no answer")
