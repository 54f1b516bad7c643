package replica

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// What raft wants done, from package node.
type (
	// AppendJob has to be made durable.
	AppendJob = node.AppendJob
	// ApplyJob holds committed entries for the machine.
	ApplyJob = node.ApplyJob
	// LogRead asks for entries from the disk.
	LogRead = node.LogRead
	// Mark says that the state at an index is durable in the database.
	Mark = node.Mark
	// Position is a place in the log.
	Position = node.Position
)

// Output is work for the owner of a replica, to be carried out in the order of the fields. Messages
// and entries must not be changed. An Output is valid until the next Work.
type Output struct {
	Events []Event
	// Members are all members if that has changed, else nil. The transport has to know them before
	// it is given messages.
	Members []cluster.Member
	// Send is sent at once, to the members that the messages name.
	Send []*raftpb.Message
	// Snapshots are messages to be sent with the present database. Call SnapshotSent when that is
	// over.
	Snapshots []*raftpb.Message
	// LogReads are for members that catch up. Call Do beside the rounds, and then LogWasRead.
	LogReads []*LogRead
	// Append is for the log. Make the jobs durable in order, as Write says, and call Appended for
	// each.
	Append []*AppendJob
	// Apply is for the machine. Call Applied for each job.
	Apply []*ApplyJob
	// Answers end the waits of callers.
	Answers []Answer
	// Discard are log indexes. Close the databases that were received for them, if they are not in
	// use.
	Discard []uint64
	// Ask are questions to members. Answer each with Replied.
	Ask []poll.Question
	// Flush asks to make the database durable. Call Flushed when that is over.
	Flush bool
	// Measure asks how much space there is. Call Shared.Measured and Shared.MeasuredDisk, and
	// prune the log to Shared.OldLogBytes.
	Measure bool
}

func (o *Output) reset() {
	clear(o.Events)
	clear(o.Send)
	clear(o.Snapshots)
	clear(o.Append)
	clear(o.Apply)
	clear(o.Answers)
	clear(o.Ask)
	*o = Output{
		Events:    o.Events[:0],
		Send:      o.Send[:0],
		Snapshots: o.Snapshots[:0],
		Append:    o.Append[:0],
		Apply:     o.Apply[:0],
		Answers:   o.Answers[:0],
		Ask:       o.Ask[:0],
		Discard:   o.Discard[:0],
	}
}
