package rollout

import (
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// These nights take keys away, with and without a deletion.

// clusterID is also that of an emptied or a restored cluster, as with the same options.
const clusterID = 1

func (w *world) empty() {
	w.restore(data{history: map[string][]*mvccpb.KeyValue{}, records: map[string]string{},
		expires: map[string]time.Time{}}, false)
}

// confirm does what the printed command does.
func (w *world) confirm(prefixes ...string) {
	for _, prefix := range prefixes {
		w.revision++
		w.changes++
		kv := &mvccpb.KeyValue{Key: []byte(prefix), Lease: 1, ModRevision: w.revision}
		w.events = append(w.events, follow.Change{KV: kv})
		w.note("revision %d: the loss below %s is confirmed", w.revision, prefix)
	}
}

// past is a loss.History.
func (w *world) past(r follow.Range, revision int64) (created map[string]int64, err error) {
	if revision < w.compacted {
		revision, err = w.compacted, rpctypes.ErrCompacted
	}
	created = map[string]int64{}
	for prefix := range w.history {
		for _, kv := range r.Of(w.keysAt(prefix, revision)) {
			created[string(kv.Key)] = kv.CreateRevision
		}
	}
	return created, err
}

// read returns the newest settings, as the guard lets them through.
func (n *node) read() *Settings {
	w := n.w
	if w.plant == takesALossForAChange {
		return n.newest()
	}
	unseen := w.events[max(n.seenEvents, w.lostEvents):]
	n.seenEvents = len(w.events)
	n.guard.See(follow.Update{Changes: unseen,
		Listed: len(unseen) > 0 && unseen[0].KV.ModRevision < w.compacted})
	s, err := n.guard.Check(n.newest(), follow.Position{Cluster: clusterID, Revision: w.revision},
		w.past)
	if err != nil {
		w.fail("the guard has failed: %v", err)
	}
	n.diskCluster = clusterID
	if s.LacksKeys() {
		n.diskCluster = 0
	}
	return s
}

// override gives an instance a key of its own, which is then the newest of all.
func (w *world) override() (_ *node, prefix, value string) {
	n := w.nodes[2]
	value = w.put(n.prefixes[1], good)
	w.reachesAll()
	w.run(2 * probation)
	return n, n.prefixes[1], value
}

// keeps checks that an instance holds on to a value, also after a compaction and a crash.
func (w *world) keeps(n *node, value string) {
	w.costs(0, "a loss", func() { w.run(2 * time.Minute) })
	w.hasHalted("shows no deletion")
	w.revision += 1000
	w.compacted = w.revision
	n.crash(time.Second)
	w.run(2 * time.Minute)
	if n.value != value || n.out() {
		w.fail("%s runs %q after a loss", n.address, n.value)
	}
	w.hasHalted("shows no deletion")
}

func partialRefill(w *world) {
	common := w.nodes[0].value
	n, own, value := w.override()
	w.empty()
	w.run(time.Duration(w.rand.IntN(2)) * time.Minute)
	w.write(shared, common)
	w.keeps(n, value)
	w.costs(0, "the rest of the refill", func() {
		w.write(own, value)
		w.reachesAll()
	})
}

func olderBackup(w *world) {
	for _, raised := range []bool{false, true} {
		backup := w.clone()
		n, own, value := w.override()
		w.confirm(own) // one that is not needed does not count later
		w.run(time.Second)
		w.restore(backup, raised)
		w.keeps(n, value)
		w.costs(1, "a confirmation", func() {
			w.confirm(own)
			w.reachesAll()
		})
		w.run(2 * probation)
	}
}

// hiddenDeletions come while the instance is down or cut off, and a compaction follows.
func hiddenDeletions(w *world) {
	for _, down := range []bool{true, false} {
		n, own, _ := w.override()
		n.cutOff = true
		if down {
			n.crash(time.Minute)
		}
		w.write(own, "")
		w.run(time.Minute - tick)
		w.compacted, n.cutOff = w.revision, false
		w.reachesAll()
		w.run(2 * probation)
	}
}
