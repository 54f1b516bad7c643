package host

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxAhead bounds the writes that wait for aheadReader. Further ones are left to the applier.
const maxAhead = 64

// aheadWrite is a write in the log whose effect depends on stored values.
type aheadWrite struct {
	index   uint64
	command wire.Command
}

// aheadReader belongs to the WAL writer. While entries are synced and committed, its goroutine
// reads the evicted values that the applier will need for them. See machine.ReadAhead.
type aheadReader chan aheadWrite

func (h *Host) startAheadReader() aheadReader {
	writes := make(aheadReader, maxAhead)
	h.life.spawn(func() {
		for {
			select {
			case <-h.life.stop:
				return
			case w := <-writes:
				if v := h.View(); w.index > v.Applied {
					machine.ReadAhead(v.KV, w.command.Kind, w.command.Body)
				}
			}
		}
	})
	return writes
}

// offer never waits.
func (r aheadReader) offer(entries []*raftpb.Entry) {
	for _, e := range entries {
		if e.GetType() != raftpb.EntryNormal {
			continue
		}
		c, err := wire.ParseCommand(e.GetData())
		if err != nil || !wire.SeemsToReadValues(c.Kind, c.Body) {
			continue
		}
		select {
		case r <- aheadWrite{e.GetIndex(), c}:
		default:
			return
		}
	}
}
