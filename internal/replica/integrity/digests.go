package integrity

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// compareDigests compares the state that the hash of the keyspace does not cover: v2 keys, leases,
// users and limits. It reads no disk. Members below level 2 have no digest.
func (c *Checker) compareDigests(now time.Duration, done func(time.Duration, poll.Reply, verdict)) {
	var able []cluster.ID
	for _, id := range c.Self().Others() {
		if c.Self().Peer(id).Level >= wire.Level2 {
			able = append(able, id)
		}
	}
	everybody := c.Self().AllHave(wire.Level2)
	q := poll.Question{Kind: poll.AskDigest, Index: c.Self().View.Applied}
	sum, _ := c.Self().View.Digest(q.Index) // a view has its own digest
	own := poll.Reply{Question: q, Hash: machine.KVHash{Hash: sum, Rev: c.Self().View.KV.Rev()}}
	c.ask(now, q, able, func(now time.Duration, all []poll.Reply) {
		v := c.judge(own.Hash, all)
		// A missing member may decide the tie later. That is no reason to stop all writes.
		v.undecided = v.unclear && (!everybody || !v.complete)
		done(now, own, v)
	})
}

// compareDigestsOften compares the digests as often as the hashes of compactions.
func (c *Checker) compareDigestsOften(now time.Duration) {
	if c.cfg.CompareEvery <= 0 || c.comparingDigests || now-c.lastDigests < c.cfg.CompareEvery {
		return
	}
	c.comparingDigests = true
	c.compareDigests(now, func(end time.Duration, own poll.Reply, v verdict) {
		c.comparingDigests, c.lastDigests = false, end
		c.accuse(v, own.Hash)
	})
}

// compareState compares the digests. If they show nothing new, it compares the present keyspace.
func (c *Checker) compareState(now time.Duration, done func(time.Duration, poll.Reply, verdict)) {
	c.compareDigests(now, func(now time.Duration, own poll.Reply, v verdict) {
		if c.callsForAction(v) {
			done(now, own, v)
			return
		}
		c.comparePresentData(now, compareTries, done)
	})
}

// callsForAction reports whether a verdict names this member, or leads to a new alarm.
func (c *Checker) callsForAction(v verdict) bool {
	if me := c.Self(); me.SparesEtcd() {
		return slices.Contains(v.corrupt, c.cfg.ID) || v.unclear && me.Guest()
	}
	return v.unclear || slices.ContainsFunc(v.corrupt, func(id cluster.ID) bool {
		return id == c.cfg.ID || !Alarmed(c.Self().View, id)
	})
}
