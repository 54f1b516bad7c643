package host

import (
	"context"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/wire"
)

// space is what the host keeps about space. The replica decides what fits.
type space struct {
	size     atomic.Int64  // of the files of the database
	diskFree atomic.Uint64 // 0 if not known
	telling  atomic.Bool   // an alarm NOSPACE is being raised
}

// Fits reports whether the database may grow by cost bytes without exceeding the quota.
func (h *Host) Fits(cost int) bool {
	if h.shared.Fits(int64(cost)) {
		return true
	}
	h.measure() // space may have become free since the last look
	return h.shared.Fits(int64(cost))
}

// TellFull proposes the alarm NOSPACE if the replica wants it. Call it when a write did not fit.
func (h *Host) TellFull(ctx context.Context) {
	if !h.space.telling.CompareAndSwap(false, true) {
		return
	}
	defer h.space.telling.Store(false)
	alarm := h.shared.NoSpaceAlarm(h.View())
	if alarm == nil {
		return
	}
	h.cfg.Logger.Warn("database space exceeded, raising alarm", "size", h.shared.InUse(), "quota",
		h.cfg.QuotaBytes, "disk-full", h.shared.DiskFull())
	_, err := h.ProposeMessage(ctx, wire.KindAlarm, alarm)
	if err != nil {
		h.cfg.Logger.Warn("failed to raise alarm", "alarm", "NOSPACE", "error", err.Error())
	}
}

// Defragment gives unused space back, beside the traffic. It returns when that is done, and the
// size is what is left, or when the context ends; the work goes on then.
func (h *Host) Defragment(ctx context.Context) error {
	var err error
	if t, ok := h.machine().Engine().(interface{ Defragment(context.Context) error }); ok {
		err = t.Defragment(ctx)
	}
	h.measure()
	h.checkDisk()
	return err
}
