package turns

import "time"

const (
	// Slack is how much longer than two idle trips through the log a write may take under load.
	Slack = 10 * time.Millisecond

	firstWindow = 256 << 10
	minWindow   = 32 << 10
	maxWindow   = 64 << 20
	// quiet is so little work that it takes about Slack. Members that have slowed down must get to
	// see how fast the log is by itself. So quiet has room for the smallest windows of all members,
	// and quietEntries for the call of any size that each of these windows lets through.
	quiet        = 6 * minWindow
	quietEntries = 10
	// In a log that is in use, a write waits for the sync under way, and then for its own. It may
	// take twice as long, as it may for the distance.
	syncsPerTrip = 4
	// A write is received, replicated, logged and applied. Only the applier never waits for a disk
	// or a peer, so its time stands for the work of each of these stages.
	stages = 4
)

// Log is the queue before the replicated log. It times one write after the other, and sets its
// window to what the cluster finishes soon. So a distant member or a slow disk gets large batches,
// and work that is slower than its cost says gets small ones.
type Log struct {
	Queue
	idle time.Duration // how long a write takes without load
	// distance is the part of idle that is known also while the log is never quiet. A read may have
	// been slow for another reason, so a quicker write corrects it.
	distance time.Duration
	reported time.Duration // the last argument of Apart
	syncs    syncLatency
	// wait is the part of a trip that no work explains. It shows the disks of other members.
	wait time.Duration
	work time.Duration // of all stages in the last trip

	// The present trip. It has ended when timed is nil again.
	timing  bool
	timed   *Call
	began   time.Duration
	limited bool  // calls were waiting
	own     int64 // cost under way at the start
	entries int   // that were applied meanwhile, those of all members
	bytes   int64
	applier time.Duration // that it has needed for them
	pauses  commitPauses
}

// NewLog returns an empty queue with a Limit.
func NewLog(limit int64) Log { return Log{Queue: Queue{Window: firstWindow, Limit: limit}} }

// Apart tells the quickest round trip to the leader and its quorum, or 0 if none is known. Unlike a
// write, such a trip does not wait behind the writes of other members.
func (l *Log) Apart(trip time.Duration) {
	if trip != l.reported {
		l.reported, l.distance = trip, trip
	}
}

// Synced tells of a sync with entries. The window follows a change of the latency at once, so that
// the throughput stays. To grow by trips would take longer than clients wait on a slow disk.
// Syncs that are shorter than the work change nothing: busy processors make their times jump.
func (l *Log) Synced(s Sync) {
	before := max(syncsPerTrip*l.syncs.confirmed, l.work, Slack)
	l.syncs = l.syncs.after(s)
	l.pauses.ownSync = max(l.pauses.ownSync, s.Took)
	l.resize(max(syncsPerTrip*l.syncs.confirmed, l.work, Slack), before)
}

// Worked tells how long the applier has needed for some entries. Call it before Applied.
func (l *Log) Worked(took time.Duration) { l.applier += took }

func (l *Log) resize(by, over time.Duration) {
	l.Window = min(max(scale(l.Window, by, over), minWindow), maxWindow)
}

// target returns how long a write may take under load. What the wait has beyond the distance and
// Slack may be the sync of another member.
func (l *Log) target() time.Duration {
	slower := l.pauses.beyond(l.distance + Slack)
	sync := max(l.syncs.confirmed+slower, l.wait-l.distance-Slack)
	return Slack + max(2*l.idle, 2*l.wait, 2*l.distance+syncsPerTrip*sync)
}

// Sent tells that raft has got the calls that were started, and that c is the last of them.
func (l *Log) Sent(now time.Duration, c *Call) {
	if !l.timing && c.lane != nil {
		l.timing, l.timed, l.began, l.limited = true, c, now, l.root.waiting > 0
		l.own, l.entries, l.bytes, l.applier = l.inTurn+l.passing, 0, 0, 0
		l.pauses = commitPauses{since: now, ownSync: l.syncs.last.Took}
	}
}

// Done is Queue.Done.
func (l *Log) Done(c *Call) {
	if c == l.timed {
		l.timed = nil
	}
	l.Queue.Done(c)
}

// Applied tells that entries were applied. Call it after Done for the calls among them.
func (l *Log) Applied(now time.Duration, entries int, bytes int64) {
	if !l.timing {
		return
	}
	bytes += int64(entries) * Change
	l.entries += entries
	l.bytes += bytes
	l.pauses = l.pauses.after(now, stages*l.applier, bytes)
	if l.timed != nil {
		return
	}
	l.timing = false
	took := max(now-l.began, 1)
	// A trip under load says nothing about the idle log. If it counted, the members would take each
	// other's queues for distance, and raise their windows without end.
	cost := max(l.own, l.bytes, quiet)
	if l.entries == 1 || cost == quiet {
		l.idle = max(l.idle, took-Slack)
	}
	l.work = stages * l.applier
	if l.entries <= quietEntries || cost == quiet {
		l.wait = max(l.wait, took-l.work-scale(Slack, cost, quiet))
	}
	l.wait = max(0, min(l.wait, took-l.work))
	l.idle, l.distance = min(l.idle, took), min(l.distance, took)
	target := min(max(l.target(), took/2), 2*took)
	if target < took || l.limited {
		l.resize(target, took)
	}
}
