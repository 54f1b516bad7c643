package integrity

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/replica/poll"
)

// Beside an etcd, an alarm would stop the writes of all members. So each cairn compares for itself,
// and only a member that finds its own data wrong acts: see
// docs/decisions/integrity.md#beside-etcd.

// Differs reports whether this member has found, where it raises no alarm, that its data are not
// those of the others.
func (c *Checker) Differs() bool { return c.differs }

// noteDifference takes the place of the alarm.
func (c *Checker) noteDifference(v verdict, rev int64) {
	wrong := slices.Contains(v.corrupt, c.cfg.ID) ||
		v.unclear && (v.againstEtcd || c.Self().Guest())
	if wrong && !c.differs {
		// The difference may be in records that a compaction has removed. The present data decide.
		c.differs, c.startDone, c.postponed = true, false, false
	}
	c.Report(&DiffersBesideEtcd{Members: v.suspects(), Rev: rev})
}

// confirms reports whether a comparison of the present keyspace has this member in its majority.
func (c *Checker) confirms(own poll.Reply, v verdict) bool {
	return own.Kind == poll.AskHash && v.confirmed && !v.unclear &&
		!slices.Contains(v.corrupt, c.cfg.ID)
}
