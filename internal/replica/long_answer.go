package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// LongAnswer is the answer to a write whose records are not read yet.
type LongAnswer struct {
	Ticket *Ticket
	Result machine.Result
	Moment mvcc.Moment // when the answer began to hold the memory of the keyspace
	begun  bool
}

// MayRead returns the error that ends the answer before its next read, or nil. kv is the present
// keyspace.
func (a *LongAnswer) MayRead(now time.Duration, kv mvcc.View) error {
	switch {
	case now >= a.Ticket.Deadline: // a txn can ask for hours of reads
		return wire.ErrTimeout
	case a.begun && a.Result.Postponed.KeepsIndex() && a.Moment.Outdated(kv):
		// The answer holds too much old memory. The first read runs in any case, because a large
		// deletion itself frees that much.
		return wire.ErrAnswerUnreadable
	}
	a.begun = true
	return nil
}
