package replica

import (
	histories "github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The record of the history holds the level of the cluster: see docs/decisions/log.md#new-formats.

// foundHistory gives a new cluster its history, unless an older program is known to be a member. A
// leader calls it before it proposes the first version, which ends the founding.
func (r *Replica) foundHistory() {
	if r.view.History == nil && r.view.Cluster.Version() == "" &&
		r.roster().Majority(PeerState.Current) &&
		r.roster().AllOthers(func(p PeerState) bool { return p.Current() || !p.Cairn && !p.Etcd }) {
		r.proposeBody(nil, r.leadTerm, wire.KindRange, machine.RaiseLevel(histories.Founded))
	}
}

// FinishUpgrade raises the cluster to the level of this program if all members are connected and
// have it. Otherwise it changes nothing. The view shows the result when t has its answer.
func (r *Replica) FinishUpgrade(t *Ticket) {
	ready := r.view.Level() < wire.CurrentLevel && r.roster().AllOthers(func(p PeerState) bool {
		// If only some members have a record, they share it first.
		holds, heard := r.node.Hearing().Holds(p.ID)
		return p.Active && p.Current() && heard && holds.History.Name() == r.view.History.Name()
	})
	if !ready {
		r.deliver([]Answer{{Ticket: t}})
		return
	}
	r.proposeBody(t, 0, wire.KindRange, machine.RaiseLevel(histories.Upgraded))
}

// shareHistory notes an etcd in the history, and gives the record to the cairns that have got a
// database without it. An etcd may lead, so every member calls it once a second.
func (r *Replica) shareHistory() {
	h := r.view.History
	if r.leader == 0 || h.Name() == 0 {
		return
	}
	allHave := r.roster().AllOthers(func(p PeerState) bool {
		holds, _ := r.node.Hearing().Holds(p.ID)
		return !p.Active || !p.Cairn || holds.History != nil || holds.Index < h.Log.Since ||
			holds.Conflicts(r.view.Position())
	})
	if !allHave || r.roster().BesideEtcd() && !h.Log.Etcd {
		r.proposeBody(nil, 0, wire.KindRange, machine.ShareHistory(h))
	} else if r.acts() {
		r.resumeHistory()
	}
}

// resumeHistory makes the marks count again when the last etcd has left.
func (r *Replica) resumeHistory() {
	h := r.view.History
	if h.Log.Etcd && r.roster().AllOthers(func(p PeerState) bool {
		holds, _ := r.node.Hearing().Holds(p.ID)
		return p.Active && p.Cairn && holds.History.Name() == h.ID && holds.History.Log.Etcd
	}) {
		r.proposeBody(nil, r.leadTerm, wire.KindRange, machine.ResumeHistory())
	}
}

// meetEtcd notes an etcd without a delay: a cairn may take over its data at any moment.
func (r *Replica) meetEtcd() {
	met := r.leader != 0 && r.view.History.Name() != 0 && !r.view.History.Log.Etcd &&
		r.roster().BesideEtcd()
	if met && !r.metEtcd {
		r.shareHistory()
	}
	r.metEtcd = met
}
