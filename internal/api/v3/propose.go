package v3

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// propose puts a caller's command into the log, and waits for its result. The caller's permission
// is checked when the command is applied. cost is that of a machine.Request.
func (c *service) propose(ctx context.Context, kind wire.Kind, m proto.Message, cost int) (
	_ machine.Result, err error) {
	q := machine.Request{Kind: kind, Cost: cost}
	if q.Body, err = proto.Marshal(m); err != nil {
		return machine.Result{}, err
	}
	if q.Identity, err = c.access.Identify(ctx); err != nil {
		return machine.Result{}, err
	}
	return c.await(c.Submit(ctx, q))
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
func mayRead(v *machine.View, id auth.Identity, q *wire.RangeRequest) error {
	if !v.Auth.Enabled {
		return nil
	}
	return v.Auth.Allow(id, auth.Read(wire.ParseRange(q.Key, q.End)))
}
