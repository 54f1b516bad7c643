package host

import (
	"context"
	"io"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// The methods that the transport calls; peer.Raft names them.

// Process takes a message from a peer. It waits while many wait already.
func (h *Host) Process(ctx context.Context, m *raftpb.Message) error {
	return h.loopBox.deliver(ctx, h.life.stop, m)
}

// Removed reports whether a member was removed from the cluster.
func (h *Host) Removed(id cluster.ID) bool { return h.View().Cluster.Removed(id) }

// Unreachable tells that messages to a member were lost.
func (h *Host) Unreachable(id cluster.ID) {
	if h.IsLeader() {
		h.cfg.Metrics.HeartbeatFailures.Inc()
	}
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.Unreachable(id) }})
}

// SnapshotSent tells that a snapshot has arrived at a member, or why it has not.
func (h *Host) SnapshotSent(id cluster.ID, err error) {
	if err != nil {
		h.cfg.Logger.Warn("failed to send a snapshot to a member", "remote-peer-id", id.String(),
			"error", err.Error())
	}
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.SnapshotSent(id, err == nil) }})
}

// Down tells that nothing listens any more where a member was.
func (h *Host) Down(id cluster.ID) {
	h.loopBox.put(onLoop{func(r *replica.Replica) { r.PeerDown(h.now(), id) }})
}

// Expelled tells that a peer says this member was removed.
func (h *Host) Expelled(error) { h.leave() }

// sendSnapshot sends the state with a message that needs it: the present state, which is never
// older than the one that the message names.
func (h *Host) sendSnapshot(m *raftpb.Message) {
	h.applies.put(applyWork{call: func() {
		v := h.machine().View()
		records := h.machine().Engine().View()
		// Much v2 data takes a while to encode.
		h.life.spawn(func() { h.sendState(m, v, records) })
	}})
}

// sendState sends a state. It releases its records.
func (h *Host) sendState(m *raftpb.Message, v *machine.View, records engine.View) {
	h.transport.SendSnapshot(replica.SnapshotMessage(m, v), func(w io.Writer) error {
		defer records.Release()
		image, err := snapshot.Plan(context.Background(), h.paced(records),
			snapshot.Options{All: true})
		if err != nil {
			return err
		}
		_, err = image.WriteTo(w)
		return err
	}, 0)
}
