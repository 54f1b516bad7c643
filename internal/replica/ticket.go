package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Ticket is one caller's wait for the effect of a command or of a membership change. The caller
// makes it. It may use it again after an answer with a result, but not after an error: the command
// may still be in the queue then.
type Ticket struct {
	Owner    any           // the caller, which this package never looks at
	Since    time.Duration // when the wait began
	Deadline time.Duration // when it ends at the latest
	// Caller is asked only while the member cannot serve. nil stands for wire.CallerStays.
	Caller func() wire.Caller
	// Gone is asked when a command has waited for its turn. It reports whether nobody needs the
	// effect any more. nil stands for false.
	Gone func() bool
	// Background marks a read for which no client waits. It does not count as slow or failed.
	Background bool

	turn    turns.Call // of a client's command
	id      uint64
	command []byte             // nil for a membership change
	change  *raftpb.ConfChange // nil for a command
	// onlyIn is the term that this member has to lead in when it proposes the command; 0 for any
	// term and any leader. What a leader decides may be wrong for the next one: it may have renewed
	// the lease that this one wants to end.
	onlyIn uint64
	// term is the one that the command was proposed in, 0 while it waits to be proposed.
	term uint64
	// number is that of the proposal that has the command, 0 if it has none. See numbering.
	number uint64
	// once forbids to propose the command again: the leader of its term is an etcd, which may pass
	// the command on to a later leader. See NoEtcd.
	once bool
	// over is set when the caller has been told that the outcome is open.
	over bool
	// readIndex is what a read, or a command of the replica itself, waits for to be applied.
	readIndex uint64
	// own takes the answer if the replica itself waits. It is nil if a caller waits.
	own func(Answer)
	// empty marks a command that changes nothing. When it is applied, earlier proposals that still
	// wait are lost.
	empty bool
}

// ownTicket returns a ticket with which the replica itself waits. then gets the answer, on the
// goroutine of the round. Work that it queues follows in the next Work.
func ownTicket(now, timeout time.Duration, then func(Answer)) *Ticket {
	return &Ticket{Since: now, Deadline: now + timeout, own: then}
}

// Answer ends a caller's wait.
type Answer struct {
	Ticket *Ticket
	// Result is the effect. It points into the results that were given to Claim.
	Result *machine.Result
	// Err is set instead of Result if the outcome is open: the command may still take effect.
	// Only after wire.ErrTimeoutUnsent and a refusal (wire.IsRefusal), it never will.
	Err error

	// Answers to Renew and TimeToLive.
	Found   bool          // the lease exists
	Seconds []int64       // for each lease the TTL if it was renewed; else 0 or wire.LeaseEnding
	Left    time.Duration // how long the lease has left
	Ask     cluster.ID    // this member leads: ask it; 0 if the answer is here
	Term    uint64        // with Ask: the term of this member, for a wire.Forwarder
}

// outcome returns why a command has had no effect, or may have had none.
func (a Answer) outcome() error {
	if a.Result != nil {
		return a.Result.Err
	}
	return a.Err
}
