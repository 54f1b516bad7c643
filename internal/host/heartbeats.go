package host

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// heartbeatTimes has the time of a leader's last heartbeat to each member of its term.
type heartbeatTimes struct {
	term uint64
	last map[uint64]time.Duration
}

// countLate returns how many of the messages are late heartbeats, by etcd's rule.
func (t *heartbeatTimes) countLate(
	send []*raftpb.Message, clock func() time.Duration, interval time.Duration,
) (late int) {
	for _, m := range send {
		if m.GetType() != raftpb.MsgHeartbeat {
			continue
		}
		if t.last == nil || m.GetTerm() != t.term {
			t.term, t.last = m.GetTerm(), map[uint64]time.Duration{}
		}
		now := clock()
		last, known := t.last[m.GetTo()]
		if known && now-last > 2*interval {
			late++
		}
		t.last[m.GetTo()] = now
	}
	return late
}
