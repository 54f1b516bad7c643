package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// RevisionEvery is the pace of the clock of machine.RaiseRevision. A cluster is slower, on average.
const RevisionEvery = 10 * time.Microsecond

// raiseRestored makes the raise of the revision the first command of a restored cluster. It goes
// past the queue, so that raft has it before any other member knows of this leader.
func (r *Replica) raiseRestored(now time.Duration) {
	if !r.view.RaiseDue() || r.raisedIn == r.node.Term() || !r.node.LeadsWithoutCommands() {
		return
	}
	// The member may have waited for its quorum for days, while another restore has served.
	clock := r.cfg.ClockRevision + int64(now/RevisionEvery)
	c := wire.Command{ID: r.shared.NextID(), Kind: wire.KindRange, User: auth.Member.User,
		AuthRevision: auth.Member.Revision, Body: machine.RaiseRevision(clock)}
	if r.node.Propose([][]byte{wire.AppendCommand(nil, &c)}) == nil {
		r.raisedIn = r.node.Term()
	}
}
