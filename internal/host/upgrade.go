package host

import (
	"context"
	"log/slog"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// FinishUpgrade carries out replica.FinishUpgrade.
func (h *Host) FinishUpgrade(ctx context.Context) error {
	_, err := h.request(ctx, (*replica.Replica).FinishUpgrade)
	return err
}

// raiseFormat gives the data directory the format of the cluster's level. After a failure, such as
// a full disk, the next entries try again. Until then the other members refuse an older release.
func (h *Host) raiseFormat(v *machine.View) {
	if v.History == nil || h.formatRaised == v.Level() || h.cfg.RaiseFormat == nil {
		return
	}
	if h.cfg.RaiseFormat(v.Level()) == nil {
		level := slog.LevelDebug // at a start, and in a new cluster, no rollback ends
		if h.formatRaised != 0 && v.KV.Rev() > 1 {
			level = slog.LevelInfo
		}
		h.formatRaised = v.Level()
		h.cfg.Logger.Log(context.Background(), level,
			"the data have a history, so releases with a lower level refuse them",
			"history", v.History.String(), "protocol-level", int(v.Level()))
	}
}
