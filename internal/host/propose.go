package host

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Propose puts a command into the log and waits for its effect. The error is the command's own
// refusal, or tells that its outcome is not known.
func (h *Host) Propose(ctx context.Context, kind wire.Kind, body []byte) (machine.Result, error) {
	return h.ProposeAs(ctx, auth.Identity{}, kind, body)
}

// ProposeAs is Propose for a command of a user.
func (h *Host) ProposeAs(
	ctx context.Context, id auth.Identity, kind wire.Kind, body []byte,
) (machine.Result, error) {
	p, err := h.Submit(ctx, id, kind, body)
	if err != nil {
		return machine.Result{}, err
	}
	return p.Wait()
}

// Submit is ProposeAs without the wait. An error means that the command has no effect.
func (h *Host) Submit(
	ctx context.Context, id auth.Identity, kind wire.Kind, body []byte,
) (machine.Pending, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c := wire.Command{ID: h.shared.NextID(), Kind: kind, Body: body, User: id.User,
		AuthRevision: id.Revision}
	command, err := h.shared.Admit(&c, h.machine(), h.transport, h.Failed())
	if err != nil {
		return nil, err
	}
	t := h.ticket()
	if err := h.shared.Submit(&t.Ticket, c.ID, command, 0); err != nil {
		return nil, err
	}
	h.log.proposed.raise()
	return t, nil
}

// ProposeMessage is Propose for a message.
func (h *Host) ProposeMessage(
	ctx context.Context, kind wire.Kind, m proto.Message,
) (machine.Result, error) {
	body, err := proto.Marshal(m)
	if err != nil {
		return machine.Result{}, err
	}
	return h.Propose(ctx, kind, body)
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
