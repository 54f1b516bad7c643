// Package quota decides whether a database or its index is full, and when its member withdraws the
// alarm NOSPACE. It must not read a clock, or propose.
package quota

import "time"

// Calm is how long there must be ample room before a member withdraws its alarm. An operator who
// compacts, defragments and disarms is mostly done by then.
const Calm = 10 * time.Second

// Room is the space of one member's database, in bytes.
type Room struct {
	Quota      int64 // 0 or below stands for none
	MaxRequest int64
	InUse      int64
}

// Fits reports whether the database may grow by cost bytes.
func (r Room) Fits(cost int64) bool { return r.Quota <= 0 || r.InUse+cost < r.Quota }

// reserve is the space of a request of the largest size. Where requests may be large beside the
// quota, a quarter of the quota is space enough.
func (r Room) reserve() int64 { return min(r.MaxRequest, r.Quota/4) }

// Full reports whether a write that does not fit is a reason for the alarm. The alarm stops all
// writes of the cluster, so one large write is none.
func (r Room) Full() bool { return !r.Fits(r.reserve()) }

// Ample reports whether the database is a fifth below the size at which it is full. The distance
// keeps the alarm from coming and going with each write.
func (r Room) Ample() bool { return r.Fits(r.reserve() + (r.Quota-r.reserve())/5) }

// Facts are what a member knows at one moment.
type Facts struct {
	Room
	Index    Index
	DiskFull bool
	// Unweighed is set after a start, while InUse may count records that are long compacted.
	Unweighed bool
	// Active is set if the cluster has an alarm NOSPACE with the ID of this member.
	Active bool
	// Own is set if the member has asked for it. An operator can raise the same alarm to stop all
	// writes, and only an operator ends that one.
	Own bool
}

// Watch remembers since when there is ample room. The zero value is that of a member at its start.
type Watch struct{ since time.Duration }

// Observe returns the next value of Facts.Own, and whether to propose the end of the alarm now.
func (w *Watch) Observe(now time.Duration, f Facts) (own, withdraw bool) {
	if !f.Ample() || !f.Index.Ample() || f.DiskFull {
		w.since = now
		// The member would have raised it itself. It may come from an etcd or an older release.
		return f.Own || f.Active && (f.Full() && !f.Unweighed || f.Index.Full()), false
	}
	if now-w.since < Calm {
		return f.Own, false
	}
	w.since = now // a proposal can get lost, and is then made again
	return f.Own && f.Active, f.Own && f.Active
}
