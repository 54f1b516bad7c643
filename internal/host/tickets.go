package host

import (
	"context"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ticket is one caller's wait for the replica.
type ticket struct {
	replica.Ticket
	done   chan struct{} // gets a token when answer is set
	answer replica.Answer
	result machine.Result // what answer.Result points to
	host   *Host
	// The answer and Notify both set met. The second of them calls ready.
	met   atomic.Bool
	ready func()

	ctx       context.Context    // of ticketFor
	askCaller func() wire.Caller // made once, for Ticket.Caller
	askGone   func() bool        // the same for Ticket.Gone
}

func newTicket() any {
	t := &ticket{done: make(chan struct{}, 1)}
	t.Owner = t
	t.askCaller = func() wire.Caller { return t.host.cfg.Caller(t.ctx) }
	t.askGone = func() bool { return t.ctx.Err() != nil }
	return t
}

// ticket returns a ticket for a wait that begins now.
func (h *Host) ticket() *ticket {
	t := h.tickets.Get().(*ticket)
	t.host, t.Since = h, h.now()
	t.Deadline = t.Since + h.RequestTimeout()
	return t
}

// release gives a ticket back. Only the caller may do it that has taken an answer without an error:
// after an error the replica may still know the ticket.
func (h *Host) release(t *ticket) {
	t.answer = replica.Answer{}
	t.result = machine.Result{}
	t.Ticket = replica.Ticket{Owner: t}
	t.ready, t.ctx = nil, nil
	t.met.Store(false)
	h.tickets.Put(t)
}

// answer wakes the callers that the answers are for.
func answer(all []replica.Answer) {
	for _, a := range all {
		t := a.Ticket.Owner.(*ticket)
		if a.Result != nil { // it belongs to the applier, which goes on
			t.result = *a.Result
			a.Result = &t.result
		}
		t.answer = a
		var ready func()
		if t.met.Swap(true) {
			ready = t.ready
		}
		t.done <- struct{}{} // from here on, the ticket may be in use again
		if ready != nil {
			ready()
		}
	}
	clear(all)
}

// end wakes the caller with an error.
func (t *ticket) end(err error) { answer([]replica.Answer{{Ticket: &t.Ticket, Err: err}}) }

// inRound runs f in a round of the replica, and waits for it. If it returns an error, f has not run
// and never will.
func (h *Host) inRound(ctx context.Context, f func(*replica.Replica)) error {
	t := newTask(func() { f(h.rounds.r) })
	if !h.loopBox.put(onLoop{func(*replica.Replica) { t.run() }}) {
		return ErrStopping
	}
	return t.wait(ctx, h.life.stop)
}

// request brings a request to the replica and waits for its answer.
func (h *Host) request(
	ctx context.Context, f func(*replica.Replica, *replica.Ticket),
) (replica.Answer, error) {
	return h.requestWith(ctx, h.ticket(), f)
}

func (h *Host) requestWith(
	ctx context.Context, t *ticket, f func(*replica.Replica, *replica.Ticket),
) (replica.Answer, error) {
	if !h.loopBox.put(onLoop{func(r *replica.Replica) { f(r, &t.Ticket) }}) {
		return replica.Answer{}, wire.ErrStopped
	}
	return t.await(ctx)
}

// await waits for the answer to a request. The caller must not use the ticket afterwards.
func (t *ticket) await(ctx context.Context) (replica.Answer, error) {
	select {
	case <-t.done:
	case <-ctx.Done():
		return replica.Answer{}, ctx.Err() // the replica still knows the ticket
	}
	a := t.answer
	if a.Err != nil {
		return a, a.Err
	}
	if a.Result != nil { // of a membership change
		a.Result, a.Err = nil, t.result.Err
	}
	t.host.release(t)
	return a, a.Err
}
