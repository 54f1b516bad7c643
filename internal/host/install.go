package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Stores makes the databases of a member.
type Stores = datadir.Stores

// received holds the databases that were made of snapshots, by log index. The replica decides which
// are installed and which are discarded.
type received struct {
	mu    sync.Mutex
	ready map[uint64]*machine.Machine
}

// ProcessSnapshot takes a snapshot from a peer: the message and the database file behind it. The
// database is made ready beside the traffic; raft hears of it when all it takes to use it is to
// exchange one for the other.
func (h *Host) ProcessSnapshot(ctx context.Context, m *raftpb.Message, image io.Reader) error {
	if err := h.disks.refuseWithoutRoom(ctx); err != nil {
		return err
	}
	index := m.GetSnapshot().GetMetadata().GetIndex()
	if wanted, err := h.offerSnapshot(ctx, m); err != nil || !wanted {
		return err
	}
	began := time.Now()
	mc, err := datadir.ReceiveSnapshot(ctx, h.cfg.Stores, m.GetSnapshot(),
		h.disks.whileDiskHasRoom(image))
	if cairn, known := h.transport.IsCairn(cluster.ID(m.GetFrom())); err == nil && known && !cairn {
		if err = mc.ReceivedFromEtcd(); err != nil {
			h.remove(mc)
		}
	}
	if err != nil {
		h.cfg.Logger.Warn("failed to receive a snapshot", "index", index, "error", err.Error())
		return errors.Join(err, h.snapshotReceived(nil))
	}
	h.cfg.Logger.Info("received a snapshot",
		"index", index, "from", fmt.Sprintf("%x", m.GetFrom()), "took", time.Since(began).String())
	h.received.put(index, mc)
	return h.snapshotReceived(m)
}

// offerSnapshot asks the replica whether to receive a snapshot; m is nil for one that a heal
// needs. If wanted is true, snapshotReceived has to follow.
func (h *Host) offerSnapshot(ctx context.Context, m *raftpb.Message) (wanted bool, err error) {
	a, err := h.request(context.WithoutCancel(ctx), func(r *replica.Replica, t *replica.Ticket) {
		r.OfferSnapshot(t, m)
	})
	return a.Found, err
}

func (h *Host) snapshotReceived(m *raftpb.Message) error {
	return h.inRound(context.Background(), func(r *replica.Replica) { r.SnapshotReceived(m) })
}

func (r *received) put(index uint64, mc *machine.Machine) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ready == nil {
		r.ready = map[uint64]*machine.Machine{}
	}
	r.ready[index] = mc
}

// has reports whether the database of the snapshot at an index is here.
func (r *received) has(index uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ready[index] != nil
}

// take hands out the database of the snapshot at an index, nil if it is not here.
func (r *received) take(index uint64) *machine.Machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	mc := r.ready[index]
	delete(r.ready, index)
	return mc
}

// close closes the databases that were never installed. It deletes none: the log may already say
// that the next start needs one of them.
func (r *received) close() (err error) {
	for _, mc := range r.ready {
		err = errors.Join(err, mc.Engine().Close())
	}
	return err
}

// discardSnapshot deletes a database that was received for nothing, beside the caller: that takes
// time.
func (h *Host) discardSnapshot(index uint64) {
	mc := h.received.take(index)
	if mc == nil {
		return
	}
	h.life.spawn(func() { h.remove(mc) })
}

// remove closes and deletes a database that is not in use.
func (h *Host) remove(mc *machine.Machine) {
	if err := h.cfg.Stores.Remove(mc); err != nil {
		h.cfg.Logger.Warn("failed to delete a database that is not in use", "index", mc.Applied(),
			"error", err.Error())
	}
}

// install puts the database of a snapshot into use. The WAL writer calls it and waits.
func (h *Host) install(index uint64) error {
	mc := h.received.take(index)
	h.cfg.Metrics.Installing.Set(1)
	defer h.cfg.Metrics.Installing.Set(0)
	// The applier calls both, because a heal may just be doing the same with another database.
	var err error
	if e := h.onApplier(context.Background(), func() {
		if err = vfs.Retry(h.awaitSpace, func() error { return h.cfg.Stores.Use(mc) }); err == nil {
			h.replace(mc)
		}
	}); e != nil {
		return errors.Join(e, mc.Engine().Close()) // the next start completes the installation
	}
	if err != nil {
		return err
	}
	h.cfg.Logger.Info("installed a snapshot", "index", index, "revision", h.KV().Rev())
	return nil
}

// replace puts another machine into use. The applier calls it. Reads that are under way go on with
// the old one, which stays open for retireAfter.
func (h *Host) replace(mc *machine.Machine) {
	h.limitIndex(mc.View()) // before a write can see the new index
	h.tellSessions(logoutsBetween(h.machine().View().Auth, mc.View().Auth))
	old := h.state.Swap(mc)
	if h.cfg.Sessions != nil {
		h.cfg.Sessions.Skipped()
	}
	if h.cfg.Probe != nil {
		h.cfg.Probe.Replaced(mc)
	}
	h.retired.add(old, h.now())
	v := mc.View()
	h.raiseFormat(v)
	h.life.halt.Store(nil)
	h.loopBox.put(replaced{v})
	h.own(mc.Engine().Monitor())
	h.compactions.done(mc.Compacted())
	if !sabotage.On(h.cfg.Sabotage.NoJump) {
		h.hub.Jump(v.KV.Rev())
	}
	if !sabotage.On(h.cfg.Sabotage.NoReset) {
		h.paths.Reset(v.Tree.Index)
	}
	h.effective.reach(v.Applied)
}

// retireAfter is how long a replaced database stays open for reads that began before.
const retireAfter = 30 * time.Second

// retired are databases that were replaced.
type retired struct {
	mu      sync.Mutex
	list    []retiree
	closing atomic.Bool // a goroutine closes one of them, which waits for its readers
}

type retiree struct {
	*machine.Machine
	since time.Duration
}

func (r *retired) add(mc *machine.Machine, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, retiree{mc, now})
}

// close closes the databases that are left. The next start deletes them.
func (r *retired) close() (err error) {
	for mc := r.take(math.MaxInt64); mc != nil; mc = r.take(math.MaxInt64) {
		err = errors.Join(err, mc.Engine().Close())
	}
	return err
}

// take removes the oldest database from the list, if it was replaced long enough ago.
func (r *retired) take(now time.Duration) *machine.Machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.list) == 0 || now-r.list[0].since < retireAfter {
		return nil
	}
	mc := r.list[0].Machine
	r.list = slices.Delete(r.list, 0, 1) // the array must not keep the machine
	return mc
}

// removeRetired deletes the databases that were replaced long enough ago, beside the flusher: it
// waits for running scans, which can take minutes. The next scan of such a reader fails.
func (h *Host) removeRetired() {
	if h.retired.closing.Load() {
		return
	}
	if mc := h.retired.take(h.now()); mc != nil {
		h.retired.closing.Store(true)
		h.life.spawn(func() {
			defer h.retired.closing.Store(false)
			for ; mc != nil; mc = h.retired.take(h.now()) {
				h.remove(mc)
			}
		})
	}
}
