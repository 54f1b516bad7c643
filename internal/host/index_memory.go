package host

import (
	"log/slog"

	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Index returns the memory of the index, and its limit.
func (h *Host) Index() quota.Index { return h.shared.Index(h.View()) }

// PlannedIndex is the limit that the member's memory gives the index. See quota.IndexLimits.
func (h *Host) PlannedIndex() int64 { return h.cfg.IndexLimits.Planned }

// limitIndex is called for each database that is put into use.
func (h *Host) limitIndex(v *machine.View) {
	if h.shared.LoadedIndex(v) {
		index := h.shared.Index(v)
		h.cfg.Logger.Warn("the index is too large for the memory of this member, which goes on "+
			"for now: "+memoryAdvice, "index-bytes", index.Bytes,
			"planned-index-bytes", h.PlannedIndex(), "index-limit-bytes", index.Limit)
	}
}

func logIndexFull(logger *slog.Logger, index quota.Index) {
	logger.Warn("database space exceeded, raising alarm: the index fills the memory of "+
		"this member; "+memoryAdvice, "index-bytes", index.Bytes, "index-limit-bytes", index.Limit)
}

const memoryAdvice = "compact the history, or give the member more memory (--memory-limit, and " +
	"the limit of its container)"
