package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	histories "github.com/cairn-kv/cairn/internal/state/history"
)

// DataLost is the event that this member has lost data, or has another history than its cluster. It
// sends nothing any more, and has to end.
type DataLost struct{ Err error }

func (e *DataLost) String() string { return "DataLost " + e.Err.Error() }

// HistoryDiffers is the event that another member has data that this one does not continue.
type HistoryDiffers struct {
	Member cluster.ID
	Own    histories.Position
	Other  histories.Position
}

func (e *HistoryDiffers) String() string { return "HistoryDiffers " + e.Member.String() }

// OlderCopy is the event that this member waits for all voters without a vote. Awaited is empty
// when it takes part again.
type OlderCopy struct{ Awaited []cluster.ID }

func (e *OlderCopy) String() string { return "OlderCopy " + cluster.Join(e.Awaited) }

// Witness returns what this member knows of all members, without the ID of the cluster. Store its
// field Others for Config.Remembered.
func (r *Replica) Witness() cluster.Witness {
	r.node.ForgetMembers(r.view.Cluster.Removed)
	w := r.node.Witness(r.view.Position())
	w.Published = cluster.Published(r.view.Cluster.Members())
	w.MaxLearners, w.Condition = r.view.MaxLearners, r.contacts.Condition(r.self())
	for _, m := range r.view.Cluster.Members() {
		if w.Run != nil && !m.IsLearner {
			w.Run.Voters = append(w.Run.Voters, cluster.Member{ID: m.ID, PeerURLs: m.PeerURLs})
		}
	}
	return w
}

// Hear takes the Witness of another member. Call it before the first Receive from that member, and
// then regularly.
func (r *Replica) Hear(w *cluster.Witness) {
	hearing, id, holds := r.node.Hearing(), w.Asked(), r.view.Position()
	foreign := hearing.Foreign(id)
	r.node.Hear(holds, w)
	if !hearing.Foreign(id) {
		r.contacts.Hear(r.self(), w)
	}
	if !foreign && hearing.Foreign(id) {
		r.event(&HistoryDiffers{Member: id, Own: holds, Other: w.Position()})
	}
	r.reportWait()
}

// NotHeard tells that a member has not answered as a witness, or is not asked any more.
func (r *Replica) NotHeard(id cluster.ID) {
	r.node.Hearing().Forget(id)
	r.reportWait()
}

// OtherHistory returns what a member holds, if that conflicts with the data of this one.
func (r *Replica) OtherHistory(id cluster.ID) *histories.Position {
	if holds, _ := r.node.Hearing().Holds(id); r.node.Hearing().Foreign(id) {
		return &holds
	}
	return nil
}

// awaited returns the voters for which this member waits, because it has an older copy.
func (r *Replica) awaited() []cluster.ID {
	if hearing := r.node.Hearing(); hearing.Older {
		return hearing.Awaited(r.node.Self(r.view.Position()))
	}
	return nil
}

func (r *Replica) reportWait() {
	if now := r.awaited(); !slices.Equal(now, r.waitsFor) && r.node.Hearing().Refusal == nil {
		r.waitsFor = now
		r.event(&OlderCopy{now})
	}
}

// silenceAfterLoss drops the messages of a member that has lost data, and those to a member with
// another history.
func (r *Replica) silenceAfterLoss() {
	hearing := r.node.Hearing()
	silenced := func(m *raftpb.Message) bool { return hearing.Silences(cluster.ID(m.GetTo())) }
	r.pending.Send = slices.DeleteFunc(r.pending.Send, silenced)
	for _, m := range r.pending.Snapshots {
		if silenced(m) {
			r.node.SnapshotSent(cluster.ID(m.GetTo()), false)
		}
	}
	r.pending.Snapshots = slices.DeleteFunc(r.pending.Snapshots, silenced)
	if hearing.Refusal != nil && !r.dataLost {
		r.dataLost = true
		r.event(&DataLost{hearing.Refusal})
	}
}
