package host

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Propose puts a command into the log and waits for its effect. The error is the command's own
// refusal, or tells that its outcome is not known.
func (h *Host) Propose(ctx context.Context, q machine.Request) (machine.Result, error) {
	p, err := h.Submit(ctx, q)
	if err != nil {
		return machine.Result{}, err
	}
	return p.Wait()
}

// Submit is Propose without the wait. An error means that the command has no effect.
func (h *Host) Submit(ctx context.Context, q machine.Request) (machine.Pending, error) {
	a := replica.Attempt{Request: q, ID: h.shared.NextID()}
	err := ctx.Err()
	for err == nil {
		a.Peers, a.Failed = h.abilities(), h.Failed()
		t := h.ticketFor(ctx)
		t.ctx, t.Gone = ctx, t.askGone
		v := h.shared.Admit(&t.Ticket, &a, h.machine())
		if v == (replica.Verdict{}) {
			h.log.proposed.raise()
			return t, nil
		}
		h.release(t) // the replica has not kept it
		switch a.Done = v.Needs; v.Needs {
		case replica.MeasureDisk:
			h.disks.check()
		case replica.MeasureDatabase:
			err = h.space.makeRoom(ctx, int64(a.Cost))
		case replica.ReadAlarms:
			err = h.Read(ctx)
		default:
			h.space.tellFull(ctx, v.Alarm)
			err = v.Err
		}
	}
	return nil, err
}

// Turns returns whose writes wait for a turn.
func (h *Host) Turns() turns.Stats { return h.shared.Turns(h.now()) }

func (h *Host) abilities() (a replica.Abilities) {
	if id, silent, found := h.transport.WithoutLimits(); found {
		a.WithoutLimits, a.Silent = id, silent
		if id, found := h.transport.Etcd(); found { // no etcd knows limits
			a.Etcd = id
		}
	}
	return a
}

// ProposeMessage is Propose for a message.
func (h *Host) ProposeMessage(
	ctx context.Context, kind wire.Kind, m proto.Message,
) (machine.Result, error) {
	body, err := proto.Marshal(m)
	if err != nil {
		return machine.Result{}, err
	}
	return h.Propose(ctx, machine.Request{Kind: kind, Body: body})
}

// Notify implements machine.Pending.
func (t *ticket) Notify(ready func()) {
	if t.ready = ready; t.met.Swap(true) {
		ready()
	}
}

// Wait implements machine.Pending.
func (t *ticket) Wait() (machine.Result, error) {
	h := t.host
	// The wait is not ended by ctx: the ticket is answered within the request timeout, plus the
	// time to read one long range. A channel alone is cheaper to wait for. A client that has gone
	// does not notice.
	<-t.done
	if err := t.answer.Err; err != nil {
		h.cfg.Metrics.ProposalsFailed.Inc()
		return machine.Result{}, err
	}
	res := t.result
	h.release(t)
	return res, res.Err
}
