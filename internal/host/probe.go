package host

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Probe shows the checkers of the simulator what a host does. The host waits for each call.
type Probe interface {
	// Started is called after the replay of the log, before any goroutine runs.
	Started(*Host, *replica.Shared)
	// Decided is called in a round. Rounds run one at a time, but on several goroutines.
	Decided(replica.Event)
	// Applied is called on the applier, before watchers, the replica and callers are told.
	Applied([]*raftpb.Entry, *machine.Effects)
	// Replaced is called on the applier when another machine is in use.
	Replaced(*machine.Machine)
}

// Sabotage breaks rules of this package on purpose, so that tests can show that the live runs of
// the simulator notice.
type Sabotage struct {
	// DropWatchEvents does not publish the changes of keys.
	DropWatchEvents bool
	// DropTreeEvents does not publish the events of the v2 API.
	DropTreeEvents bool
	// NoJump does not tell watchers that another database is in use.
	NoJump bool
	// NoReset does not tell that to those who wait for paths of the v2 API.
	NoReset bool
	// NoSync does not sync the log when the replica asks for it.
	NoSync bool
}
