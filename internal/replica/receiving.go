package replica

import (
	"sync/atomic"
	"time"
)

const (
	// After a database did not fit, a member refuses snapshots for refusalFactor times as long as
	// the try took, up to maxRefusal. An operator may have freed space by then.
	refusalFactor = 4
	maxRefusal    = 10 * time.Minute
	// refusalDelay is how long one refusal takes, because the leader tries again at once.
	refusalDelay = 2 * time.Second
)

// receiving is the part of Shared that keeps a database of another member from filling the disk.
type receiving struct{ refuseUntil atomic.Int64 }

// Reception is a database that is arriving.
type Reception struct {
	Began  time.Duration
	Stream bool   // a stream of pairs, and no file
	Bytes  uint64 // so far
}

// MayReceiveMore reports whether the disk has space to go on.
func (s *receiving) MayReceiveMore(now time.Duration, r Reception, d Disk) bool {
	needed := d.reserve() * 5 / 2
	if !r.Stream {
		needed += r.Bytes // the database is made beside the file
	}
	if d.Free >= needed {
		return true
	}
	s.refuseUntil.Store(int64(now + min(refusalFactor*(now-r.Began), maxRefusal)))
	return false
}

// RefusesSnapshots reports whether to refuse a snapshot, and how long to wait before that.
func (s *receiving) RefusesSnapshots(now time.Duration) (after time.Duration, refuse bool) {
	return refusalDelay, now < time.Duration(s.refuseUntil.Load())
}
