package replica

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// maxReady bounds the databases that were made of snapshots and wait for raft to install them. An
// election during a transfer makes raft ignore a snapshot, so there may be more than one.
const maxReady = 2

// ErrSnapshotBusy answers OfferSnapshot while another snapshot is being received.
var ErrSnapshotBusy = errors.New("another snapshot is being received")

// snapshots are the databases that come from other members.
type snapshots struct {
	receiving bool
	ready     []uint64 // by index
}

// OfferSnapshot asks whether to receive the database that comes with a message; nil stands for a
// database that a heal needs. If the answer has Found, receive it and call SnapshotReceived.
// Without Found the member is past the snapshot already.
func (r *Replica) OfferSnapshot(t *Ticket, m *raftpb.Message) {
	r.discardSnapshots()
	a := Answer{Ticket: t, Err: r.closed}
	switch {
	case a.Err != nil:
	case m != nil && m.GetSnapshot().GetMetadata().GetIndex() <= r.view.Applied &&
		!sabotage.On(r.cfg.Sabotage.RollBack):
		r.Receive(m) // raft tells the sender how far this member is
	case r.receiving || len(r.ready) == maxReady:
		a.Err = ErrSnapshotBusy
	default:
		r.receiving, a.Found = true, true
	}
	r.deliver([]Answer{a})
}

// SnapshotReceived tells that a database was received, durable and ready to be put into use, with
// the message that brought it. m is nil if that has failed, or if no message came with it.
func (r *Replica) SnapshotReceived(m *raftpb.Message) {
	r.receiving = false
	if m == nil {
		return
	}
	index := m.GetSnapshot().GetMetadata().GetIndex()
	if sabotage.On(r.cfg.Sabotage.RollBack) && index < r.view.Applied {
		r.append(0, &AppendJob{Snapshot: m.GetSnapshot()})
		return
	}
	r.ready = append(r.ready, index)
	r.Receive(m)
	r.discardSnapshots()
}

// discardSnapshots lets go of the databases that raft will not ask for any more.
func (r *Replica) discardSnapshots() {
	r.ready = slices.DeleteFunc(r.ready, func(index uint64) bool {
		if r.node.ExpectsSnapshot(index) || sabotage.On(r.cfg.Sabotage.KeepSnapshots) {
			return false
		}
		r.pending.Discard = append(r.pending.Discard, index)
		return true
	})
}

// maxStore is the largest v2 store that is sent, in bytes. A message may have 64 MiB.
const maxStore = 60 << 20

var errStoreTooLarge = errors.New("the v2 keys exceed the 60 MiB of a snapshot for an etcd: " +
	"remove that member, and go back to etcd with `cairn export`")

// SnapshotMessage returns what to send for a message of Output.Snapshots, together with the
// database whose state is v. That state is never older than the one that raft has named. toCairn
// says that the receiver is known to be a cairn, which finds the v2 keys in the database.
func SnapshotMessage(m *raftpb.Message, v *machine.View, toCairn bool) (*raftpb.Message, error) {
	var store []byte
	var err error
	if toCairn {
		store, err = v.Cluster.Store(v.Applied).Encode()
	} else {
		store, err = v.Store(v.Cluster.Version()).Encode()
	}
	if err != nil {
		return nil, err
	}
	if len(store) > maxStore {
		return nil, errStoreTooLarge
	}
	return &raftpb.Message{Type: m.Type, To: m.To, From: m.From, Term: m.Term,
		Snapshot: &raftpb.Snapshot{
			Data: store,
			Metadata: &raftpb.SnapshotMetadata{
				Index:     new(max(v.Applied, m.GetSnapshot().GetMetadata().GetIndex())),
				Term:      &v.Term,
				ConfState: v.Cluster.ConfState(),
			}}}, nil
}
