package host

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
)

// This file decides who does the work that a round has queued. The reasons are in
// docs/decisions/load.md#less-work-for-the-kernel.

// chores is the work of a round that may wait for a disk.
type chores struct {
	write bool // the log has jobs
	apply bool // the applier has jobs
}

// runner is the goroutine that has run a round.
type runner int

const (
	entryReader   runner = iota // reads the leader's stream of entries
	messageReader               // reads a stream with heartbeats, votes and responses
	afterWrite                  // has just written the log
)

// circumstances is what a goroutine knows at the end of its round.
type circumstances struct {
	by           runner
	leads        bool // this member is the leader
	quickLog     bool // the last syncs were short
	quickMachine bool // the last applies were short
}

// shareOf returns the chores that the runner of a round may do itself. Slow ones go to their own
// goroutines: beside them, a wake-up costs nothing, and the runner's other inputs would wait.
func shareOf(all chores, c circumstances) (own chores) {
	own = chores{write: all.write && c.quickLog, apply: all.apply && c.quickMachine}
	switch {
	case c.by == entryReader:
		return own // its next input could only wait for the same log
	case c.by == messageReader && !c.leads:
		return chores{} // a late heartbeat could start an election
	case c.by == afterWrite && all.write:
		return chores{} // the log is busy, and its next write must not wait for the machine
	}
	// The leader's write runs beside those of the followers, whose responses have to be read.
	return chores{apply: own.apply}
}

// A batch is small up to these bounds. A larger one is worth a second processor.
const (
	maxSmallEntries = 32
	maxSmallBytes   = 64 << 10
)

// batchSize counts the entries of some jobs.
type batchSize struct {
	entries int
	bytes   int
}

// add reports whether the batch is still small.
func (s *batchSize) add(entries []*raftpb.Entry) (small bool) {
	s.entries += len(entries)
	if s.entries > maxSmallEntries {
		return false
	}
	for _, e := range entries {
		s.bytes += len(e.GetData())
	}
	return s.bytes <= maxSmallBytes
}

// isSmallWrite reports whether jobs need only one short append. Snapshots and marks take long.
func isSmallWrite(jobs []*replica.AppendJob) bool {
	var size batchSize
	for _, j := range jobs {
		if j.Snapshot != nil || j.Mark != nil || !size.add(j.Entries) {
			return false
		}
	}
	return true
}

// isSmallApply reports whether the work is only a few entries. A function may run for minutes.
func isSmallApply(work []applyWork) bool {
	var size batchSize
	for _, w := range work {
		if w.call != nil || !size.add(w.job.Entries) {
			return false
		}
	}
	return true
}
