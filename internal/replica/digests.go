package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// compareDigests compares the state that the hash of the keyspace does not cover: v2 keys, leases,
// users and limits. It reads no disk. Members below level 2 have no digest.
func (r *Replica) compareDigests(now time.Duration, done func(time.Duration, Reply, verdict)) {
	var able []cluster.ID
	for _, id := range r.roster().Others() {
		if r.roster().Peer(id).Level >= wire.Level2 {
			able = append(able, id)
		}
	}
	everybody := r.roster().AllHave(wire.Level2)
	q := Question{Kind: AskDigest, Index: r.view.Applied}
	sum, _ := r.view.Digest(q.Index) // a view has its own digest
	own := Reply{Question: q, Hash: machine.KVHash{Hash: sum, Rev: r.view.KV.Rev()}}
	r.ask(now, q, able, func(now time.Duration, all []Reply) {
		v := r.judge(own.Hash, all)
		// A missing member may decide the tie later. That is no reason to stop all writes.
		v.undecided = v.unclear && (!everybody || !v.complete)
		done(now, own, v)
	})
}

// compareDigestsOften compares the digests as often as the hashes of compactions. A leader calls
// it once a second.
func (r *Replica) compareDigestsOften(now time.Duration) {
	if r.cfg.CompareEvery <= 0 || r.comparingDigests || now-r.lastDigests < r.cfg.CompareEvery {
		return
	}
	r.comparingDigests = true
	r.compareDigests(now, func(end time.Duration, own Reply, v verdict) {
		r.comparingDigests, r.lastDigests = false, end
		r.accuse(v, own.Hash)
	})
}

// compareState compares the digests. If they show nothing new, it compares the present keyspace.
func (r *Replica) compareState(now time.Duration, done func(time.Duration, Reply, verdict)) {
	r.compareDigests(now, func(now time.Duration, own Reply, v verdict) {
		if v.unclear || r.namesNewMember(v) {
			done(now, own, v)
			return
		}
		r.comparePresentData(now, compareTries, done)
	})
}

// namesNewMember reports whether a verdict names this member, or one that has no alarm yet.
func (r *Replica) namesNewMember(v verdict) bool {
	for _, id := range v.corrupt {
		if id == r.cfg.ID || !r.alarmed(id) {
			return true
		}
	}
	return false
}
