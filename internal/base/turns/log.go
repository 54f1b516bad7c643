package turns

import "time"

const (
	// Slack is how much longer than two idle trips through the log a write may take under load.
	Slack = 10 * time.Millisecond

	firstWindow = 256 << 10
	minWindow   = 32 << 10
	maxWindow   = 16 << 20
	// quiet is so little work that it takes about Slack. It has room for the smallest windows of
	// all members, so members that have slowed down get to see how fast the log is by itself.
	quiet = 6 * minWindow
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

	// The present trip. It has ended when timed is nil again.
	timing  bool
	timed   *Call
	began   time.Duration
	limited bool  // calls were waiting
	own     int64 // cost under way at the start
	entries int   // that were applied meanwhile, those of all members
	bytes   int64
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

// Sent tells that raft has got the calls that were started, and that c is the last of them.
func (l *Log) Sent(now time.Duration, c *Call) {
	if !l.timing && c.lane != nil {
		l.timing, l.timed, l.began, l.limited = true, c, now, l.root.waiting > 0
		l.own, l.entries, l.bytes = l.inTurn+l.passing, 0, 0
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
	l.entries += entries
	l.bytes += bytes + int64(entries)*Change
	if !l.timing || l.timed != nil {
		return
	}
	l.timing = false
	took := max(now-l.began, 1)
	// A trip under load says nothing about the idle log. If it counted, the members would take each
	// other's queues for distance, and raise their windows without end.
	if l.entries == 1 || max(l.own, l.bytes) <= quiet {
		l.idle = max(l.idle, took-Slack)
	}
	l.idle, l.distance = min(l.idle, took), min(l.distance, took)
	factor := min(max(float64(2*max(l.idle, l.distance)+Slack)/float64(took), 0.5), 2)
	if factor < 1 || l.limited {
		l.Window = min(max(int64(float64(l.Window)*factor), minWindow), maxWindow)
	}
}
