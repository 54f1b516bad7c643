package host

import (
	"context"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Inbox lets the goroutine that reads a stream finish the work for its messages. It implements
// peer.Inbox, which has the contract.
type Inbox struct{ host *Host }

// NewInbox returns the inbox of a host.
func NewInbox(h *Host) Inbox { return Inbox{h} }

// Add queues a message for the next round. It waits while many wait already.
func (in Inbox) Add(ctx context.Context, m *raftpb.Message) error {
	h := in.host
	if m.GetTerm() != 0 { // other messages may be passed on for a member that is down
		if err := h.awaitWitness(ctx, cluster.ID(m.GetFrom())); err != nil {
			return err
		}
	}
	select {
	case h.loopBox.messages <- m:
		return nil
	default:
	}
	h.loopBox.wake.raise() // the loop makes room
	select {
	case h.loopBox.messages <- m:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-h.life.stop:
		return wire.ErrStopped
	}
}

// Work runs a round, and perhaps a small write and a small apply.
func (in Inbox) Work(entries bool, relieve func()) (relieved bool) {
	if entries {
		return in.host.rounds.finish(entryReader, relieve)
	}
	return in.host.rounds.finish(messageReader, relieve)
}
