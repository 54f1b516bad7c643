package replica

import (
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// noteEtcd has all cairns follow etcd's rule for CORRUPT alarms while an etcd is a member: see
// docs/decisions/integrity.md#beside-etcd. An etcd may lead, so every member calls it once a
// second.
func (r *Replica) noteEtcd() {
	r.shareHistory()
	if r.leader != 0 && r.roster().BesideEtcd() && !r.view.BesideEtcd && !r.view.Repeats &&
		r.roster().AllOthers(func(p PeerState) bool { return p.Etcd || p.Cairn }) {
		r.proposeBody(nil, 0, wire.KindRange, machine.BesideEtcd())
	}
}

// startRequests has the members remember the request IDs of writes as soon as all of them are known
// to run cairn. A new member ends that: see package once.
func (r *Replica) startRequests() {
	if r.view.Repeats || !r.roster().AllCairns() {
		return
	}
	r.proposeBody(nil, r.leadTerm, wire.KindRange, machine.StartRequests(r.view.Cluster))
}

// repeatAfterEtcds proposes again what the last etcds have lost. This member may be far behind, so
// it first makes a read. After that, everything is applied that these etcds have passed on.
func (r *Replica) repeatAfterEtcds(now time.Duration) {
	if term := r.appliedTerm; r.shared.AwaitsNoEtcd(term) && r.roster().OnlyCairns() {
		r.Read(ownTicket(now, r.electionTimeout(), func(a Answer) {
			if a.Err == nil {
				r.shared.NoEtcd(term)
				r.queued = true
			}
		}))
	}
}

// holdsV2 reports whether writes of the v2 API have to wait before they are proposed. An etcd loses
// such writes, so none of them may need the vote of an etcd. They wait while an etcd is a member.
// On a leader they also wait while the members change, and until a majority of the voters is known
// to run cairn.
func (r *Replica) holdsV2() bool {
	return r.roster().BesideEtcd() || r.node.Status().IsLeader &&
		(r.node.ChangesMembers() || !r.roster().Majority(func(p PeerState) bool { return p.Cairn }))
}

// withoutV2 removes the messages that would bring entries of the v2 API to an etcd. An etcd reads
// them without any effect, and would later send a database without these keys to a member that
// needs a snapshot. The log in memory forgets such entries once they are committed, so that raft
// has the etcd sent a snapshot, which holds their effect.
//
// An entry that is not committed goes to the etcd only if it needs the vote: too few cairns are
// connected. Then this entry has no effect there, but the cluster goes on.
//
// The same holds if the cairns do not commit it within an election timeout: a member whose log has
// failed stays connected.
func (r *Replica) withoutV2(now time.Duration, ms []*raftpb.Message) []*raftpb.Message {
	return slices.DeleteFunc(ms, func(m *raftpb.Message) bool {
		to := cluster.ID(m.GetTo())
		if m.GetType() != raftpb.MsgApp || len(m.Entries) == 0 || r.roster().RunsCairn(to) {
			return false
		}
		committed, open := unreadable(m, r.view)
		never := open && !r.roster().Peer(to).Etcd // its program is not known yet
		if committed == 0 && !never && !(open && r.mayWithhold(now, m.GetCommit())) {
			return false
		}
		r.node.Unreachable(to) // raft tries again after the next heartbeat
		if committed > 0 && r.roster().Peer(to).Etcd {
			r.check(r.node.Forget(committed))
		}
		return true
	})
}

// withheld remembers how long entries of the v2 API are kept from an etcd.
type withheld struct {
	commit uint64        // the commit index, which has to grow
	since  time.Duration // when the first message with this commit index was kept back
}

// mayWithhold reports whether the cairns can commit the entries without the vote of an etcd.
func (r *Replica) mayWithhold(now time.Duration, commit uint64) bool {
	if r.withheld.commit != commit {
		r.withheld = withheld{commit, now}
	}
	return now-r.withheld.since < r.electionTimeout() &&
		r.roster().Majority(func(p PeerState) bool { return p.Cairn && p.Active })
}

// unreadable looks for entries in a message that an etcd must not get: those of the v2 API, and
// those that have set a higher version than the present one, before a downgrade. committed is the
// index of the last committed one, 0 if there is none. open reports whether there are others, which
// a cairn has written; an etcd 3.5 writes entries that it understands.
func unreadable(m *raftpb.Message, v *machine.View) (committed uint64, open bool) {
	for _, e := range m.Entries {
		if e.GetType() != raftpb.EntryNormal {
			continue
		}
		c, err := wire.ParseCommand(e.GetData())
		switch {
		case err == nil && e.GetIndex() <= v.Applied && raises(&c, v.Cluster.Version()):
			committed = e.GetIndex()
		case err != nil || c.Kind != wire.KindV2:
		case e.GetIndex() <= m.GetCommit():
			committed = e.GetIndex()
		default:
			open = open || !c.Raw
		}
	}
	return committed, open
}

// raises reports whether a command sets a higher version of the cluster.
func raises(c *wire.Command, version string) bool {
	var q membershippb.ClusterVersionSetRequest
	return c.Kind == wire.KindClusterVersionSet && proto.Unmarshal(c.Body, &q) == nil &&
		wire.CompareVersions(q.GetVer(), version) > 0
}

// dropV2 removes writes of the v2 API that an etcd does not keep from what a peer proposes. The
// other commands of the peer are in the same message.
func dropV2(m *raftpb.Message) {
	m.Entries = slices.DeleteFunc(m.Entries, func(e *raftpb.Entry) bool {
		return e.GetType() == raftpb.EntryNormal && isV2(e.GetData())
	})
}

func isV2(command []byte) bool {
	c, err := wire.ParseCommand(command)
	return err == nil && c.Kind == wire.KindV2 && !c.Raw
}

// Linger is how long a member that has handed its leadership over waits before it stops. An etcd
// passes each write to the leader once, and perhaps does not know the next leader yet. This member
// passes on what still comes.
func (s *Settings) Linger(peers Abilities) time.Duration {
	if peers.Etcd == 0 {
		return 0
	}
	return 2 * s.Tick
}
