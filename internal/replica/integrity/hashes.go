package integrity

import (
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// After a start, a comparison without a result is repeated. The pause is compareAgain, or
	// pauseFactor times as long as the comparison took, if that is more.
	compareAgain = 5 * time.Second
	pauseFactor  = 4
	// compareTries is how often a comparison begins if it has no result.
	compareTries = 3
)

// ErrNotCompared ends Compare if too few members gave a hash that can be compared.
var ErrNotCompared = errors.New("no majority has confirmed this member's data")

// ErrDataDiffers ends Compare if this member's data is not what most others hold.
var ErrDataDiffers = errors.New("this member's data differs from what the others hold")

// verdict is what the members' hashes say: which members differ from the majority. Without a
// majority no member can be named.
type verdict struct {
	corrupt   []cluster.ID
	unclear   bool
	undecided bool // unclear, but only until more members answer
	complete  bool // every member has answered
	shared    bool // a majority of all members has the data of this one, and so has the leader
	confirmed bool // another member, and a majority of the voters, have the data of this one
	explained bool // unclear, but the members without an alarm agree
	// missed are the members that gave nothing that can be compared.
	missed []cluster.ID
	// againstEtcd is set if an etcd has other data than this member.
	againstEtcd bool
}

// suspects returns the members that differ. 0 stands for none in particular.
func (v verdict) suspects() []cluster.ID {
	if v.unclear {
		return []cluster.ID{0}
	}
	return v.corrupt
}

// vote is equal for members with the same data.
type vote struct {
	hash   uint32
	newest poll.Newest
}

func isMajority(v *machine.View, ids []cluster.ID) bool {
	voters, count := v.Cluster.ConfState().GetVoters(), 0
	for _, id := range ids {
		if slices.Contains(voters, uint64(id)) {
			count++
		}
	}
	return 2*count > len(voters)
}

// judge compares a hash of this member with the others' at the same revision, over the same
// compaction. Where no key lives, equal data may have different hashes: every hash matches then.
func (c *Checker) judge(own machine.KVHash, others []poll.Reply) verdict {
	v := verdict{complete: true}
	mine := vote{hash: own.Hash}
	votes := map[vote][]cluster.ID{mine: {c.cfg.ID}}
	n := 1
	for _, a := range others {
		if a.Newest == poll.Same && (a.Err != nil || a.Hash.CompactRev != own.CompactRev) {
			v.complete, v.missed = false, append(v.missed, a.To)
			continue
		}
		n++
		anyMatches := own.Unsteady && !sabotage.On(c.cfg.CompareUnsteady)
		theirs := vote{hash: a.Hash.Hash}
		switch {
		case a.Newest != poll.Same:
			theirs = vote{newest: a.Newest}
		case anyMatches:
			theirs = mine
		}
		votes[theirs] = append(votes[theirs], a.To)
		v.againstEtcd = v.againstEtcd || (theirs != mine && c.Self().Peer(a.To).Etcd)
	}

	same := votes[mine]
	v.confirmed = len(same) > 1 && isMajority(c.Self().View, same)
	v.shared = 2*len(same) > 1+len(others) && slices.Contains(same, c.Self().Leader)
	unalarmed, view := 0, c.Self().View
	for _, ids := range votes { // in any order: the result is sorted
		if slices.ContainsFunc(ids, func(id cluster.ID) bool { return !view.Corrupt(id) }) {
			unalarmed++
		}
		if 2*len(ids) <= n {
			v.corrupt = append(v.corrupt, ids...)
		}
	}
	slices.Sort(v.corrupt)
	if len(v.corrupt) == n { // no hash has a majority
		v.corrupt, v.unclear, v.explained = nil, true, unalarmed <= 1
	}
	return v
}

// accuse raises the CORRUPT alarm for the members that a verdict names, or for none in particular.
func (c *Checker) accuse(v verdict, own machine.KVHash) {
	ids := v.suspects()
	if c.Self().SparesEtcd() && len(ids) > 0 {
		c.noteDifference(v, own.Rev)
		return
	}
	if c.differs && v.unclear && !v.complete { // its own alarm lets the others go on
		ids = []cluster.ID{c.cfg.ID}
	}
	for _, id := range ids {
		if v.explained || Alarmed(c.Self().View, id) {
			continue
		}
		if v.undecided {
			c.Report(&AlarmPostponed{Member: id})
			continue
		}
		c.Report(&DataDiffers{Member: id, Rev: own.Rev, CompactRev: own.CompactRev, Hash: own.Hash})
		c.Propose(0, Alarm(pb.AlarmRequest_ACTIVATE, id))
	}
}

// EndAlarmsOfRemoved ends the CORRUPT alarms of members that were removed. They would stop the
// writes of all members, although the wrong data have gone. A leader calls it.
func (c *Checker) EndAlarmsOfRemoved() {
	for _, a := range c.Self().View.Alarms {
		if a.Type == pb.AlarmType_CORRUPT && c.Self().View.Cluster.Removed(a.Member) {
			c.Propose(c.Self().LeadTerm, Alarm(pb.AlarmRequest_DEACTIVATE, a.Member))
		}
	}
}

// compareCompactions compares the hash from before the last compaction. A member reads all its data
// for that hash, so it asks only beside an etcd, which has no light check, or if it has read them
// anyway.
func (c *Checker) compareCompactions(now time.Duration) {
	me := c.Self()
	last := me.View.LastCompaction()
	if c.cfg.CompareEvery <= 0 || c.comparing || now-c.lastHashes < c.cfg.CompareEvery ||
		last.To <= c.comparedTo || (!last.Hashed && !me.SparesEtcd()) {
		return
	}

	c.comparing, c.lastHashes = true, now
	q := poll.Question{Kind: poll.AskHash, Rev: last.To, CompactRev: last.From}
	c.ask(now, q, slices.Insert(me.Others(), 0, c.cfg.ID), func(_ time.Duration, all []poll.Reply) {
		c.comparing = false
		if all[0].Err != nil {
			c.comparedTo = last.To
			return
		}
		v := c.judge(all[0].Hash, all[1:])
		// A restarted member lacks this hash, and can decide a tie only by its present data.
		v.undecided = v.unclear && !v.complete
		if v.undecided && !c.Self().SparesEtcd() {
			c.deep.hurry()
		}
		c.accuse(v, all[0].Hash)
		if v.complete || len(v.suspects()) > 0 { // the records may be gone, so one report is enough
			c.comparedTo = last.To
		}
	})
}

// CompareAtStart compares what this member holds with what the others do, once after its start.
// Cairns compare with a leader, so their leader need not. A member that is down compares at its own
// start. Every member calls it once a second.
func (c *Checker) CompareAtStart(now time.Duration) {
	me := c.Self()
	if c.startDone || c.comparingStart || !me.Open || now < c.nextStart || me.Damaged ||
		(c.postponed && me.SparesEtcd()) {
		return
	}
	switch {
	case me.Alone:
		c.startDone, c.differs = true, false
		return
	case c.differs || c.postponed: // only a comparison can settle that
	case me.LeadTerm != 0 && !me.SparesEtcd():
		c.startDone = true
		return
	case me.InUse > c.cfg.CheckAtStart:
		c.startDone = true
		c.Report(&NotCompared{InUse: me.InUse})
		return
	}
	c.comparingStart = true
	c.compareState(now, func(end time.Duration, own poll.Reply, v verdict) {
		c.comparingStart = false
		c.nextStart = end + max(compareAgain, pauseFactor*(end-now))
		c.concludeStart(own, v)
	})
}

// concludeStart acts on the verdict of CompareAtStart, and decides whether to compare again.
func (c *Checker) concludeStart(own poll.Reply, v verdict) {
	me, found := c.Self(), len(v.suspects()) > 0
	if c.confirms(own, v) {
		c.differs = false
	}
	c.accuse(v, own.Hash)
	if found && me.SparesEtcd() {
		// Each further comparison has all voters read all their data. That is of use only if a
		// missing voter may still decide a tie, or confirm this member.
		open := v.unclear || (c.differs && !slices.Contains(v.corrupt, c.cfg.ID))
		c.postponed = !open || v.complete || me.Guest()
		return
	}
	// Each try reads all data, so a tie with a corrupt member ends it, too.
	compared := (v.complete || v.shared || v.explained) && own.Kind == poll.AskHash
	c.startDone = !c.differs && compared
}

func presentHash(v *machine.View) poll.Question {
	return poll.Question{Kind: poll.AskHash, Rev: v.KV.Rev(), CompactRev: v.KV.CompactRev()}
}

// presentTry is one try of comparePresentData.
type presentTry struct {
	left   int          // tries, with this one
	placed []cluster.ID // as in digestResult
	// apartAt is this member's revision if an earlier try has found other ones.
	apartAt int64
}

// comparePresentData asks all members for their hashes at this member's revision, and calls done
// with the verdict, which is empty if this member has no hash. All members hash at the same time:
// after a long scan here, the others may have compacted the revision.
func (c *Checker) comparePresentData(
	now time.Duration, try presentTry, done func(now time.Duration, own poll.Reply, v verdict),
) {
	me := c.Self()
	q := presentHash(me.View)
	q.Unplaced = slices.DeleteFunc(me.Others(), func(id cluster.ID) bool {
		return slices.Contains(try.placed, id)
	})
	everybody := slices.Insert(me.Others(), 0, c.cfg.ID)

	c.ask(now, q, everybody, func(now time.Duration, all []poll.Reply) {
		kv := c.Self().View.KV
		overtaken := kv.CompactRev() != q.CompactRev &&
			slices.ContainsFunc(all, func(a poll.Reply) bool {
				return errors.Is(a.Err, wire.ErrCompacted)
			})
		facts := revisionFacts{stayed: kv.Rev() == q.Rev, seenBefore: try.apartAt == q.Rev,
			written: q.Rev > c.openedAt}
		open := facts.weigh(all)
		if (overtaken || open) && try.left > 1 {
			try.left--
			if open {
				try.placed, try.apartAt = nil, q.Rev
			}
			c.comparePresentData(now, try, done)
			return
		}

		var v verdict
		if all[0].Err == nil {
			v = c.judge(all[0].Hash, all[1:])
			c.countMisses(&c.misses.hashes, v.missed)
			v.undecided = v.unclear && c.misses.inDoubt() // the next try may name a member
		}
		done(now, all[0], v)
	})
}

// Compare compares this member's data with what the others hold. done gets ErrDataDiffers if it
// differs, or if no majority agrees. Unless a majority has its data, it gets ErrNotCompared.
func (c *Checker) Compare(now time.Duration, done func(error)) {
	c.compareState(now, func(_ time.Duration, own poll.Reply, v verdict) {
		err := own.Err
		if v.unclear || slices.Contains(v.corrupt, c.cfg.ID) {
			err = ErrDataDiffers
		} else if err == nil && !c.confirms(own, v) {
			err = ErrNotCompared
		}
		c.differs, c.cleared = c.differs && err != nil, err == nil
		done(err)
	})
}
