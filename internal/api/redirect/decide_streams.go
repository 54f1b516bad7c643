package redirect

import (
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// etcdWaitsAtLeast is the number of election timeouts after a fault before etcd tells a stream
// that the leader is lost.
const etcdWaitsAtLeast = 3

func (c Call) isKeepAlive() bool { return c.Method.Name == "LeaseKeepAlive" }

// isOneWay reports whether the call is a watch that requires a leader, and cannot come back
// without a login.
func (c Call) isOneWay() bool {
	return !c.isKeepAlive() && c.From.NeedsLeader && c.From.HasToken && !c.From.KeepsToken()
}

// needsAnother reports whether a stream is of no use on a member with this health, and whether its
// client can take it elsewhere.
func (c Call) needsAnother(h wire.Health) bool {
	switch {
	case h.Stage < wire.StageLasting || !h.Redirects():
		return false // a slow election moves no stream, and neither does an outage of all members
	case c.isKeepAlive() && (h.Cause == wire.CauseLateLog || h.Cause == wire.CauseBehind):
		return false // the leader renews leases
	case c.isOneWay() && h.Cause == wire.CauseNoQuorum:
		return false // a login needs a quorum, so the watch would not learn of the lost leader
	}
	// Another client may have no other endpoint, and may lose the stream for good.
	return c.From.ResumesStreams() || h.Cause == wire.CauseCorrupt
}

// streamUse is what an open stream is used for.
type streamUse struct {
	plain bool          // it has a watcher that does not accept progress
	ttl   time.Duration // of its shortest lease, or 0
}

// patience returns how long after the beginning of a sickness an open stream stays.
//
// A member without a quorum cannot know whether the next moment ends its outage. A needless move
// costs nothing, unless it costs a login: the logins of all clients at once can take longer than
// their leases last. So these streams wait as long as etcd waits before it tells of a lost leader.
// A client renews after a third of the TTL, and the member notices a fault within an election
// timeout. The last third remains for the client to reach another member.
//
// A plain watch waits as long for a fault that may be short. Its program can notice a move: the
// missed revisions then come in one response.
func (c Call) patience(h wire.Health, use streamUse, electionTimeout time.Duration) time.Duration {
	hurries := c.From.AsksToLeave || c.From.NeedsLeader
	mayBeShort := h.Cause == wire.CauseNoQuorum || h.Cause == wire.CauseLateLog
	switch {
	case use.plain && !hurries && mayBeShort:
		return etcdWaitsAtLeast * electionTimeout
	case !c.From.HasToken || h.Cause != wire.CauseNoQuorum:
		return 0
	case use.ttl > 0:
		return min(etcdWaitsAtLeast*electionTimeout, use.ttl/3-electionTimeout)
	}
	return etcdWaitsAtLeast * electionTimeout
}
