package quota

import "time"

// The quota counts compressed bytes, so it says little about the memory. The index has each key and
// each old version, and cannot be evicted. So it has a limit of its own, with the same alarm.

// Index is the memory of one member's index, in bytes.
type Index struct {
	Bytes int64
	Limit int64 // 0 stands for none
}

// Full reports whether the index must not grow any more.
func (x Index) Full() bool { return x.Limit > 0 && x.Bytes >= x.Limit }

// Ample is Room.Ample for the index.
func (x Index) Ample() bool { return x.Limit == 0 || x.Bytes < x.Limit-x.Limit/5 }

// IndexLimits say how large the index of a member may be. 0 stands for no limit.
type IndexLimits struct {
	Planned int64 // within the memory that the operator has given the member
	Most    int64 // within all memory of its container or machine
}

// For returns the limit for a database that a member has just loaded, at its start or from a
// snapshot. stoppedAt is the limit at which its index has stopped the cluster, or 0. That stays.
//
// An index that is too large in any other case comes from a release without this limit, or from
// members with more memory. That cluster works, and an upgrade or a new member must not stop it.
// So the index may use the memory that is really there, and at least grow by a quarter.
func (l IndexLimits) For(loaded, stoppedAt int64) int64 {
	switch {
	case !(Index{loaded, l.Planned}).Full():
		return l.Planned
	case stoppedAt > 0:
		return max(l.Planned, stoppedAt)
	case l.Most == 0:
		return 0
	}
	return max(l.Most, loaded+loaded/4)
}

// IndexFacts are what a member knows about its index at one moment.
type IndexFacts struct {
	Index
	Compacted int64 // the revision of the last compaction
	Removed   int64 // that of the last compaction whose old versions Bytes leaves out
	Alarmed   bool  // the cluster has an alarm NOSPACE, of any member
	// Learner is set for a member without a vote. The cluster does not need it, so it stops nobody.
	Learner bool
	// BesideEtcd is set if the alarm would stop an etcd, which has no such limit.
	BesideEtcd bool
}

// raiseAgain is the time after which a proposal of the alarm counts as lost.
const raiseAgain = time.Second

// IndexWatch decides when a member raises the alarm by itself. It cannot wait for a write of its
// own clients: its index also grows by the writes through members with more memory.
type IndexWatch struct {
	full    bool
	awaited int64         // the last compaction when the index became full; it may make room
	next    time.Duration // no proposal before this time
}

// Observe returns whether to propose the alarm now.
func (w *IndexWatch) Observe(now time.Duration, f IndexFacts) (raise bool) {
	if !f.Full() || f.Alarmed || f.Learner || f.BesideEtcd {
		*w = IndexWatch{}
		return false
	}
	if !w.full {
		w.full, w.awaited = true, f.Compacted
	}
	if f.Removed < w.awaited || now < w.next {
		return false
	}
	w.next = now + raiseAgain
	return true
}
