package host

import (
	"context"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// FinishUpgrade carries out replica.FinishUpgrade.
func (h *Host) FinishUpgrade(ctx context.Context) error {
	_, err := h.request(ctx, (*replica.Replica).FinishUpgrade)
	return err
}

// raiseFormat gives the data directory the format of a state with a history. After a failure, such
// as a full disk, the next entries try again. Until then the other members refuse an older release.
func (h *Host) raiseFormat(v *machine.View) {
	if h.formatRaised || v.History == nil || h.cfg.RaiseFormat == nil {
		return
	}
	if h.formatRaised = h.cfg.RaiseFormat() == nil; h.formatRaised {
		h.cfg.Logger.Info("the data have a history, so releases before 0.4.0 do not start on them",
			"history", v.History.String(), "protocol-level", int(v.Level()))
	}
}
