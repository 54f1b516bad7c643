package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// flushing is when the database is made durable. The log is needed only from there on.
type flushing struct {
	// a commit index that the log was not given yet, nil if there is none
	commit     *raftpb.HardState
	unflushed  int64  // bytes of the entries that were applied since the last flush
	flushed    uint64 // the database is durable up to this index
	marked     uint64 // the last index that was marked in the log
	lastFlush  time.Duration
	underWay   bool
	indexSaved bool // since the last flush
}

// askForFlush asks for a flush if one is due.
func (r *Replica) askForFlush(now time.Duration) {
	if r.underWay || r.failed != nil || r.view.Applied == r.flushed && !r.indexSaved {
		return
	}
	if r.indexSaved || r.unflushed >= r.cfg.FlushBytes || now-r.lastFlush >= r.cfg.FlushEvery {
		r.underWay, r.unflushed, r.indexSaved = true, 0, false
		if sabotage.On(r.cfg.Sabotage.ForgetHistory) {
			r.Flushed(now, r.view)
			return
		}
		r.pending.Flush = true
	}
}

// IndexSaved tells that the machine has saved its index. A flush makes it durable.
func (r *Replica) IndexSaved() { r.indexSaved = true }

// LogDamaged tells that the next flush must release the log, also its recent entries: a start would
// fail on them.
func (r *Replica) LogDamaged() { r.node.DropRecentOnDisk() }

// Flushed tells that the database is durable. v was the view before the flush began; it is nil if
// the flush has failed. The log is told, and may let go what came before.
func (r *Replica) Flushed(now time.Duration, v *machine.View) {
	r.underWay, r.lastFlush = false, now
	if v == nil {
		return
	}
	r.flushed = v.Applied
	if v.Applied <= r.marked || r.failed != nil {
		return // another database has taken its place, or nobody knows what is on the disk
	}
	r.marked = v.Applied
	job := &AppendJob{Mark: &Mark{Index: v.Applied, Term: v.Term, ConfState: v.Cluster.ConfState()}}
	if !r.shared.DiskFull() {
		job.Keep = r.node.RecentBefore(v.Applied)
	}
	r.append(now, job)
}
