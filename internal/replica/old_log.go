package replica

import (
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

const (
	// A database of largeDatabase bytes is larger than the part of the log that a start needs.
	largeDatabase = 128 << 20
	// Each member of a cluster keeps one byte of old log for oldLogPart bytes of its database. Any
	// of them may lead when another one comes back.
	oldLogPart = 8
	// archivedLog bridges an outage of the archive. Each member keeps it, so that followers need
	// not know what was shipped.
	archivedLog = 1 << 30
)

// oldLog is the part of Shared that knows who needs old entries.
type oldLog struct {
	archived   bool
	catchingUp atomic.Bool
	heals      atomic.Int32
}

// HoldLog keeps old entries for a heal, until release is called.
func (s *Shared) HoldLog() (release func()) {
	s.heals.Add(1)
	return func() { s.heals.Add(-1) }
}

// OldLogBytes returns how much of the log to keep beyond the part that a start needs.
func (s *Shared) OldLogBytes(v *machine.View) int64 {
	switch {
	case s.DiskFull():
		return 0
	case s.archived:
		return max(s.oldLogForMembers(v), archivedLog)
	}
	return s.oldLogForMembers(v)
}

func (s *Shared) oldLogForMembers(v *machine.View) int64 {
	switch {
	case len(v.Cluster.Members()) < 2:
		return 0
	case s.catchingUp.Load() || s.heals.Load() > 0:
		return s.InUse() + largeDatabase // beyond that, another snapshot is cheaper
	}
	return s.InUse() / oldLogPart
}

// LogWasRead tells that a read of Output.LogReads is done.
func (r *Replica) LogWasRead(q *LogRead) { r.node.LogWasRead(q) }
