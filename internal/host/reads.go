package host

import (
	"context"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Read waits until the view holds everything that was acknowledged before the call.
func (h *Host) Read(ctx context.Context) error {
	if h.shared.CanReadLocally() {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	h.reads.Add(1)
	t := h.ticket()
	if !h.loopBox.put(readRequest{t}) {
		return wire.ErrStopped
	}
	// As with a command, the wait is not ended by ctx: it is answered within the request timeout in
	// any case.
	<-t.done
	err := t.answer.Err
	if err == nil {
		h.release(t)
	}
	return err
}
