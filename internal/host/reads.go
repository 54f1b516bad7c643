package host

import (
	"context"
	"errors"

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
	t := h.ticketFor(ctx)
	alone := h.reading.Add(1) == 1
	defer h.reading.Add(-1)
	if !h.loopBox.add(readRequest{t}) {
		return wire.ErrStopped
	}
	if alone {
		h.rounds.roundSoon()
	} else {
		h.loopBox.wake.raise() // the reads that come until the loop runs share its round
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

var errNoEntry = errors.New("host: nobody can have been told of this entry yet")

// AwaitApplied waits until an entry of the log has taken effect here, logins included. It is for an
// index that a client got from another member, in a token. That entry is acknowledged, so it is
// here after a linearizable read; if it is not, the index is forged and refused.
func (h *Host) AwaitApplied(ctx context.Context, index uint64) error {
	if h.effective.at.Load() >= index {
		return nil
	}
	if h.View().Applied < index { // otherwise the effects follow at once, also without a quorum
		if err := h.Read(ctx); err != nil {
			return err
		}
	}
	if h.View().Applied < index {
		return errNoEntry
	}
	return h.effective.await(ctx, h.life.stop, index)
}
