package host

import (
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Callee answers the calls of other members, as peer.Callee describes. No goroutine waits for a
// call: the round that has the answer sends it.
type Callee struct{ h *Host }

// CalleeOf returns the Callee of a host.
func CalleeOf(h *Host) Callee { return Callee{h} }

// Renew is RenewForPeer. Where that would wait for room, it refuses, and the other member retries.
func (c Callee) Renew(via wire.Forwarder, ids []int64, answer func([]int64, error)) {
	h, count := c.h, int64(len(ids))
	if !h.IsLeader() {
		answer(nil, wire.ErrNotLeader)
		return
	}
	if !h.renewing.TryAcquire(count) {
		answer(nil, wire.OverloadLeaseRequests)
		return
	}
	t := h.ticket()
	t.Notify(func() {
		h.renewing.Release(count)
		<-t.done
		switch a := t.answer; {
		case a.Err != nil:
			answer(nil, a.Err)
		case a.Ask != 0:
			answer(nil, wire.ErrNotLeader)
		default:
			h.release(t)
			answer(a.Seconds, nil)
		}
	})
	if !h.loopBox.add(onLoop{func(r *replica.Replica) { r.RenewFor(via, &t.Ticket, ids...) }}) {
		t.end(wire.ErrStopped)
	}
}

// Witness is Host.Witness.
func (c Callee) Witness(answer func(cluster.Witness, error)) {
	if !c.h.loopBox.add(onLoop{func(r *replica.Replica) {
		w := r.Witness()
		w.Cluster = c.h.cfg.ClusterID
		answer(w, nil)
	}}) {
		answer(cluster.Witness{}, ErrStopping)
	}
}

// Work runs a round for the calls.
func (c Callee) Work() { c.h.rounds.roundSoon() }
