package turns

import "time"

// commitPauses finds slow disks of other members in one trip, also if the log is never quiet. A
// queue in front of a network or a processor delivers entries steadily, but nothing is committed
// while the quorum syncs.
type commitPauses struct {
	since   time.Duration // when entries were last applied
	work    time.Duration // of the trip until then
	longest time.Duration // without what the work and the size of the next entries explain
	ownSync time.Duration // the longest one of this member
}

// after returns the pauses after entries of the given cost were applied. work is that of the whole
// trip so far.
func (p commitPauses) after(now, work time.Duration, cost int64) commitPauses {
	explained := work - p.work + scale(Slack, max(cost, quiet), quiet)
	p.longest = max(p.longest, now-p.since-explained)
	p.since, p.work = now, work
	return p
}

// beyond returns how much longer the quorum syncs than this member, if other causes explain a part
// of each pause. Equal disks give 0, also when large batches overload them.
func (p commitPauses) beyond(explained time.Duration) time.Duration {
	return max(0, p.longest-p.ownSync-explained)
}
