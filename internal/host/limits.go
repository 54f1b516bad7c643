package host

import (
	"context"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// SetLimit sets a limit. It refuses if a member may be an etcd.
func (h *Host) SetLimit(ctx context.Context, who auth.Identity, r *limits.Rule) error {
	if err := h.shared.MaySetLimit(h.abilities()); err != nil {
		return err
	}
	return h.changeLimits(ctx, who, wire.V2Put, string(r.Append(nil)))
}

// RemoveLimit removes a limit.
func (h *Host) RemoveLimit(ctx context.Context, who auth.Identity, t *limits.Target) error {
	return h.changeLimits(ctx, who, wire.V2Delete, string(t.Append(nil)))
}

func (h *Host) changeLimits(ctx context.Context, who auth.Identity, method, value string) error {
	q := wire.V2Request{Method: method, Path: machine.LimitsRecord, Val: value}
	_, err := h.Propose(ctx, machine.Request{Kind: wire.KindV2, Body: q.Append(nil), Identity: who})
	return err
}
