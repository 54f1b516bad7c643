package host

import (
	"context"
	"io"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

// WriteImage writes the present state as snapshot.WriteState does. index is told before the first
// byte is written.
func (h *Host) WriteImage(ctx context.Context, index func(uint64), w io.Writer, stream bool) error {
	return h.writeState(ctx, func(v *machine.View) { index(v.Applied) }, w, stream)
}

func (h *Host) writeState(
	ctx context.Context, begin func(*machine.View), w io.Writer, stream bool,
) error {
	records, v, err := h.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer records.Release()
	if v.Corrupt(h.cfg.MemberID) || h.Verdict().Quarantined || h.halted() {
		return wire.ErrCorrupt
	}
	paced, w := h.pacedFor(records, w)
	begin(v)
	return snapshot.WriteState(ctx, w, paced, snapshot.Form{Stream: stream})
}
