// Package roster answers questions about the members of a cluster, as one of them sees them: who is
// connected, which program each one runs, and whether a membership change is safe. It changes
// nothing.
package roster

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Roster is what a member knows at one moment. Its methods change nothing.
type Roster struct {
	ID    cluster.ID // of this member
	View  *machine.View
	Peers []Peer
	Node  *node.Node
	// Strict refuses membership changes that endanger the quorum (--strict-reconfig-check).
	Strict bool
}

// Peer is what is known of the connection with another member.
type Peer struct {
	ID cluster.ID
	// Cairn is set if the member is known to run cairn, Etcd if it is known not to. Neither is set
	// before it has connected.
	Cairn bool
	Etcd  bool
	// Level is the protocol level of a cairn, and 0 for other members.
	Level wire.Level
	// Active is set while the member is connected, and ActiveSince is since when.
	Active      bool
	ActiveSince time.Duration
}

// Current reports whether the member has the level of this program.
func (p Peer) Current() bool { return p.Level >= wire.CurrentLevel }

// Peer returns the connection with a member. It is the zero value for an unknown one.
func (r Roster) Peer(id cluster.ID) (p Peer) {
	for _, p := range r.Peers {
		if p.ID == id {
			return p
		}
	}
	return p
}

// Others are the IDs of the other members.
func (r Roster) Others() (ids []cluster.ID) {
	for _, m := range r.View.Cluster.Members() {
		if m.ID != r.ID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// RunsCairn reports whether a member is known to run cairn.
func (r Roster) RunsCairn(id cluster.ID) bool { return id == r.ID || r.Peer(id).Cairn }

// BesideEtcd reports whether an etcd is among the members. A member that was never connected is
// taken for a cairn.
func (r Roster) BesideEtcd() bool {
	return slices.ContainsFunc(r.Peers, func(p Peer) bool { return p.Etcd })
}

// WithEtcd reports whether an etcd is connected, or the log says that one is a member.
func (r Roster) WithEtcd() bool { return r.BesideEtcd() || r.View.BesideEtcd }

// SparesEtcd reports whether this member must cause no alarm, because an etcd may be a member: see
// docs/decisions/integrity.md#beside-etcd. The note in the log can outlast the last etcd.
func (r Roster) SparesEtcd() bool {
	return r.BesideEtcd() || r.View.BesideEtcd && !r.OnlyCairns() || r.Guest()
}

// Guest reports whether this member is a learner beside an etcd. A learner that knows no voter yet
// counts as one.
func (r Roster) Guest() bool {
	me, _ := r.View.Cluster.Member(r.ID)
	return me.IsLearner && (r.WithEtcd() || !slices.ContainsFunc(r.Peers, func(p Peer) bool {
		m, _ := r.View.Cluster.Member(p.ID)
		return p.Cairn && !m.IsLearner
	}))
}

// OnlyCairns reports whether all other members that have ever started are known to run cairn.
func (r Roster) OnlyCairns() bool {
	return !slices.ContainsFunc(r.View.Cluster.Members(), func(m cluster.Member) bool {
		p := r.Peer(m.ID)
		return m.ID != r.ID && (m.Name != "" || p.Etcd) && !p.Cairn
	})
}

// Majority reports whether this member and the peers that ok selects are a majority of the voters.
func (r Roster) Majority(ok func(Peer) bool) bool {
	voters, count := 0, 0
	for _, m := range r.View.Cluster.Members() {
		if m.IsLearner {
			continue
		}
		voters++
		if m.ID == r.ID || ok(r.Peer(m.ID)) {
			count++
		}
	}
	return count > voters/2
}

// AllOthers reports whether ok is true for each other member, also for one that never connected.
func (r Roster) AllOthers(ok func(Peer) bool) bool {
	return !slices.ContainsFunc(r.View.Cluster.Members(), func(m cluster.Member) bool {
		return m.ID != r.ID && !ok(r.Peer(m.ID))
	})
}

// AllCairns reports whether each other member is known to run cairn. Unlike OnlyCairns, it also
// waits for one that has never started.
func (r Roster) AllCairns() bool { return r.AllOthers(func(p Peer) bool { return p.Cairn }) }

// Connected reports whether a member has been connected all the time since a moment.
func (r Roster) Connected(id cluster.ID, since time.Duration) bool {
	p := r.Peer(id)
	return id == r.ID || p.Active && p.ActiveSince <= since
}

// ConnectedToQuorum reports whether a majority of the voters was connected all the time since a
// moment.
func (r Roster) ConnectedToQuorum(since time.Duration) bool {
	return r.Majority(func(p Peer) bool { return p.Active && p.ActiveSince <= since })
}
