package integrity

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// lightCheck is the state of the regular comparison of digests, which reads no disk.
type lightCheck struct {
	running bool
	ended   time.Duration
	since   uint64 // all members have remembered their writes behind this entry
	tied    bool   // digests have differed without a majority

	rev       int64  // of this member, at the last check
	probedAt  uint64 // the applied index at the last AskReached
	doubtedAt int64  // the revision at which a reply to it has last caused a deep check
}

// digestResult is the outcome of compareDigests.
type digestResult struct {
	own poll.Reply
	verdict
	// placed are the members that had the revision of this one at the same entry.
	placed []cluster.ID
}

// compareDigests compares the revisions, the recent writes, and the state that the hash of the
// keyspace does not cover. An etcd has no digest.
func (c *Checker) compareDigests(
	now time.Duration, tries int, done func(time.Duration, digestResult),
) {
	me := c.Self()
	able := slices.DeleteFunc(me.Others(), func(id cluster.ID) bool {
		return !me.Peer(id).Cairn
	})
	everybody := me.AllCairns()
	report, _ := me.View.DigestReport(c.light.since, me.View.Applied) // a view has its own digest
	q := poll.Question{Kind: poll.AskDigest, Since: report.Since, Index: me.View.Applied}
	own := poll.Reply{Question: q, Digest: report, Hash: machine.KVHash{Rev: me.View.KV.Rev()}}

	c.ask(now, q, able, func(now time.Duration, all []poll.Reply) {
		since := q.Since
		for _, a := range all {
			if a.Err == nil {
				since = max(since, a.Digest.Since)
			}
		}
		c.light.since = since
		if since > q.Since && tries > 1 { // a member has started later
			c.compareDigests(now, tries-1, done)
			return
		}

		r := c.judgeDigests(own, all)
		// A missing member may decide the tie later. That is no reason to stop all writes.
		r.undecided = r.unclear && (!everybody || !r.complete)
		done(now, r)
	})
}

// judgeDigests judges the two parts of the digests apart, because fewer members may have the second
// one.
func (c *Checker) judgeDigests(own poll.Reply, all []poll.Reply) digestResult {
	r := digestResult{own: own}
	tables, keyspaces := slices.Clone(all), slices.Clone(all)
	for i, a := range all {
		tables[i].Hash = machine.KVHash{Hash: a.Digest.Tables}
		keyspaces[i].Hash = machine.KVHash{Hash: a.Digest.Keyspace}
		switch {
		case a.Err != nil || a.Digest.Since != own.Since:
			keyspaces[i].Err = ErrNotCompared
		case a.Digest.Keyspace == own.Digest.Keyspace:
			r.placed = append(r.placed, a.To)
		}
	}

	ofTables := c.judge(machine.KVHash{Hash: own.Digest.Tables}, tables)
	ofKeyspaces := c.judge(machine.KVHash{Hash: own.Digest.Keyspace}, keyspaces)
	r.verdict, r.own.Hash.Hash = ofKeyspaces, own.Digest.Keyspace
	if c.callsForAction(ofTables) || len(ofKeyspaces.suspects()) == 0 {
		r.verdict, r.own.Hash.Hash = ofTables, own.Digest.Tables
	}
	r.missed = ofKeyspaces.missed
	return r
}

// compareDigestsOften is the light check.
func (c *Checker) compareDigestsOften(now time.Duration) {
	l := &c.light
	if c.cfg.CompareEvery <= 0 || l.running || now-l.ended < c.cfg.CompareEvery {
		return
	}
	l.running = true
	c.compareDigests(now, compareTries, func(end time.Duration, r digestResult) {
		c.countMisses(&c.misses.digests, r.missed)
		c.accuse(r.verdict, r.own.Hash)
		c.followTie(r.verdict)
		c.probeEtcds(end, func() { l.running, l.ended = false, end })
	})
}

// followTie has the hashes decide what the digests cannot. An etcd has only hashes, and a
// member that comes back does not remember the writes before its start.
func (c *Checker) followTie(v verdict) {
	switch l := &c.light; {
	case v.undecided && !v.explained && !l.tied:
		l.tied = true
		if c.Self().BesideEtcd() {
			c.deep.hurry()
		}
	case l.tied && v.complete && !v.unclear:
		l.tied = false
		c.deep.hurry()
	}
}

// probeEtcds asks the etcds, which have no digest, for a revision that this one lacks.
// It waits for a pause of the writes: a member that has the revision reads all its data.
func (c *Checker) probeEtcds(now time.Duration, done func()) {
	l, v := &c.light, c.Self().View
	rev, paused := v.KV.Rev(), l.rev == v.KV.Rev()
	l.rev = rev
	if !paused || !c.Self().BesideEtcd() || l.probedAt == v.Applied || l.doubtedAt == rev {
		done()
		return
	}

	l.probedAt = v.Applied
	q := poll.Question{Kind: poll.AskReached, Rev: rev + 1, CompactRev: v.KV.CompactRev()}
	var etcds []cluster.ID
	for _, p := range c.Self().Peers {
		if p.Etcd {
			etcds = append(etcds, p.ID)
		}
	}
	c.ask(now, q, etcds, func(_ time.Duration, all []poll.Reply) {
		reached := slices.ContainsFunc(all, func(a poll.Reply) bool { return a.Err == nil })
		if reached && c.Self().View.KV.Rev() == rev {
			l.doubtedAt = rev
			c.deep.hurry()
		}
		done()
	})
}

// compareState compares the digests. If they show nothing new, it compares the present keyspace.
func (c *Checker) compareState(now time.Duration, done func(time.Duration, poll.Reply, verdict)) {
	c.compareDigests(now, compareTries, func(now time.Duration, r digestResult) {
		acts := c.callsForAction(r.verdict)
		etcdMayDecide := r.undecided && c.Self().BesideEtcd()
		if acts && !etcdMayDecide {
			done(now, r.own, r.verdict)
			return
		}

		try := presentTry{left: compareTries, placed: r.placed}
		c.comparePresentData(now, try, func(now time.Duration, own poll.Reply, v verdict) {
			if acts && len(v.suspects()) == 0 { // the tie stands
				own, v = r.own, r.verdict
			}
			done(now, own, v)
		})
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
