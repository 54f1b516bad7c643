package v3

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// submit puts a caller's command into the log. The caller's permission is checked when the command
// is applied.
func (c *service) submit(
	ctx context.Context, kind wire.Kind, body []byte,
) (machine.Pending, error) {
	id, err := c.access.Identify(ctx)
	if err != nil {
		return nil, err
	}
	if kind, body, err = c.View().Carry(kind, body, ctx.Value(repeated{}) != nil); err != nil {
		return nil, err
	}
	return c.Submit(ctx, id, kind, body)
}

// await waits for the result of what submit has returned.
func (c *service) await(p machine.Pending, err error) (machine.Result, error) {
	if err != nil {
		return machine.Result{}, err
	}
	res, err := p.Wait()
	c.cfg.Metrics.RefusedBy(err)
	return res, err
}

// propose is submit and await.
func (c *service) propose(ctx context.Context, kind wire.Kind, body []byte) (machine.Result,
	error) {
	return c.await(c.submit(ctx, kind, body))
}

func (c *service) proposeMessage(ctx context.Context, kind wire.Kind, m proto.Message) (
	machine.Result, error) {
	body, err := proto.Marshal(m)
	if err != nil {
		return machine.Result{}, err
	}
	return c.propose(ctx, kind, body)
}

// mayRead returns an error if the caller may not read the range.
func mayRead(v *machine.View, id auth.Identity, q *wire.RangeRequest) error {
	if !v.Auth.Enabled {
		return nil
	}
	return v.Auth.Allow(id, auth.Read(wire.ParseRange(q.Key, q.End)))
}
