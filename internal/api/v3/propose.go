package v3

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// propose puts a caller's command into the log, and waits for its result. The caller's permission
// is checked when the command is applied. cost is that of a machine.Request.
func (c *service) propose(ctx context.Context, kind wire.Kind, m proto.Message, cost int) (
	machine.Result, error) {
	return c.proposeAs(ctx, machine.Request{Kind: kind, Cost: cost}, m)
}

// proposeFirst is propose for a command that frees keys or space. It passes the writes that wait.
func (c *service) proposeFirst(ctx context.Context, kind wire.Kind, m proto.Message, work int64) (
	machine.Result, error) {
	q := machine.Request{Kind: kind, From: turns.Who{Urgent: true}, Work: work}
	return c.proposeAs(ctx, q, m)
}

func (c *service) proposeAs(ctx context.Context, q machine.Request, m proto.Message) (
	_ machine.Result, err error) {
	if q.Body, err = proto.Marshal(m); err != nil {
		return machine.Result{}, err
	}
	if q.Identity, err = c.access.Identify(ctx); err != nil {
		return machine.Result{}, err
	}
	from := sender(ctx, q.Identity.User)
	q.From.Client, q.From.Connection = from.Client, from.Connection
	return c.await(c.Submit(ctx, q))
}

// sender returns who takes turns for a call.
func sender(ctx context.Context, user string) turns.Who {
	address, _ := access.Source(ctx)
	return fair.Sender(user, address)
}

// inTurn calls read when a processor is free for it. See fair.Processors.Run.
func (c *service) inTurn(ctx context.Context, cost int64, read func()) error {
	var who turns.Who
	if cost > 0 {
		who = sender(ctx, c.access.CallerOf(ctx).User)
	}
	return c.processors.Run(ctx, who, cost, read)
}

// await waits for the result of what Submit has returned.
func (c *service) await(p machine.Pending, err error) (machine.Result, error) {
	if err != nil {
		return machine.Result{}, err
	}
	res, err := p.Wait()
	c.cfg.Metrics.RefusedBy(err)
	return res, err
}

// mayRead returns an error if the caller may not read the range.
func (c *service) mayRead(v *machine.View, id auth.Identity, q *wire.RangeRequest) error {
	if !c.access.KeyRules(v).Enabled {
		return nil
	}
	return c.access.AllowKeys(v, id, auth.Read(wire.ParseRange(q.Key, q.End)))
}
