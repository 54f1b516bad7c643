package replica

import "github.com/cairn-kv/cairn/internal/state/cluster"

// DataLost is the event that this member has lost data. It sends nothing any more, and has to end.
type DataLost struct{ Err *cluster.DataLossError }

func (e *DataLost) String() string { return "DataLost " + e.Err.Error() }

// Witness returns what this member knows of all members, without the ID of the cluster. Store its
// field Others for Config.Remembered.
func (r *Replica) Witness() cluster.Witness {
	r.node.ForgetMembers(r.view.Cluster.Removed)
	w := r.node.Witness()
	w.Published = cluster.Published(r.view.Cluster.Members())
	return w
}

// Hear takes the Witness of another member. Call it before the first Receive from that member, and
// then regularly.
func (r *Replica) Hear(w *cluster.Witness) { r.node.Hear(w) }

// silenceAfterLoss drops the messages of a member that has lost data.
func (r *Replica) silenceAfterLoss() {
	loss := r.node.DataLoss()
	if loss == nil {
		return
	}
	r.pending.Send, r.pending.Snapshots = nil, nil
	if !r.dataLost {
		r.dataLost = true
		r.event(&DataLost{loss})
	}
}
