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
	// compareTries is how often a comparison begins if compactions overtake its revision.
	compareTries = 3
)

// ErrNotCompared ends Compare if no other member gave a hash that can be compared.
var ErrNotCompared = errors.New("no other member has confirmed this member's data")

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
	matched   bool // another member has the data of this one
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

// judge compares a hash of this member with the others' at the same revision, over the same
// compaction. Where no key lives, equal data may have different hashes: every hash matches then.
func (c *Checker) judge(own machine.KVHash, others []poll.Reply) verdict {
	v := verdict{complete: true}
	votes := map[uint32][]cluster.ID{own.Hash: {c.cfg.ID}}
	n := 1
	for _, a := range others {
		if a.Err != nil || a.Hash.CompactRev != own.CompactRev {
			v.complete = false
			continue
		}
		n++
		anyMatches := own.Unsteady && !sabotage.On(c.cfg.CompareUnsteady)
		// A cairn tells its hash without the raise, and an etcd with it.
		if a.Hash.Hash == own.WithoutRaise() || anyMatches {
			a.Hash.Hash = own.Hash
		}
		votes[a.Hash.Hash] = append(votes[a.Hash.Hash], a.To)
		v.againstEtcd = v.againstEtcd || a.Hash.Hash != own.Hash && c.Self().Peer(a.To).Etcd
	}
	same := votes[own.Hash]
	v.matched = len(same) > 1
	v.shared = 2*len(same) > 1+len(others) && slices.Contains(same, c.Self().Leader)
	for _, ids := range votes { // in any order: the result is sorted
		if 2*len(ids) <= n {
			v.corrupt = append(v.corrupt, ids...)
		}
	}
	slices.Sort(v.corrupt)
	if len(v.corrupt) == n { // no hash has a majority
		v.corrupt, v.unclear = nil, true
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
	for _, id := range ids {
		if Alarmed(c.Self().View, id) {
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

// compareCompactions compares the newest hash that a compaction has left behind.
func (c *Checker) compareCompactions(now time.Duration) {
	own := c.newest
	if c.cfg.CompareEvery <= 0 || c.comparing || now-c.lastHashes < c.cfg.CompareEvery ||
		own.Rev <= c.comparedTo || c.Self().Alone {
		return
	}
	c.comparing, c.lastHashes = true, now
	q := poll.Question{Kind: poll.AskHash, Rev: own.Rev, CompactRev: own.CompactRev}
	c.ask(now, q, c.Self().Others(), func(_ time.Duration, all []poll.Reply) {
		c.comparing = false
		v := c.judge(own, all)
		c.accuse(v, own)
		if v.complete || c.differs { // or else each round would begin a new quarantine
			c.comparedTo = own.Rev
		}
	})
}

// CompareAtStart compares what this member holds with what the others do, once after its start.
// Cairns compare with a leader, so their leader need not. A member that is down compares at its own
// start. Every member calls it once a second.
func (c *Checker) CompareAtStart(now time.Duration) {
	me := c.Self()
	if c.startDone || c.comparingStart || !me.Open || now < c.nextStart ||
		c.postponed && me.SparesEtcd() {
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
	if c.confirms(own, v) || found && !v.undecided && !me.SparesEtcd() { // the alarm takes over
		c.differs = false
	}
	c.accuse(v, own.Hash)
	if found && me.SparesEtcd() {
		// Each further comparison has all voters read all their data. That is of use only if a
		// missing voter may still decide a tie.
		c.postponed = !v.unclear || v.complete || me.Guest()
		return
	}
	c.startDone = c.startDone || (v.complete || v.shared) && own.Kind == poll.AskHash
}

// comparePresent compares the present data of all members from time to time.
func (c *Checker) comparePresent(now time.Duration) {
	if c.cfg.CheckEvery <= 0 || c.checking || now-c.lastCheck < c.cfg.CheckEvery ||
		c.Self().Alone {
		return
	}
	c.checking = true
	c.compareState(now, func(end time.Duration, own poll.Reply, v verdict) {
		c.checking, c.lastCheck = false, end
		c.accuse(v, own.Hash)
	})
}

// comparePresentData asks all members for their hashes at this member's revision, and calls done
// with the verdict, which is empty if this member has no hash. All members hash at the same time:
// after a long scan here, the others may have compacted the revision.
func (c *Checker) comparePresentData(
	now time.Duration, tries int, done func(now time.Duration, own poll.Reply, v verdict),
) {
	kv := c.Self().View.KV
	q := poll.Question{Kind: poll.AskHash, Rev: kv.Rev(), CompactRev: kv.CompactRev()}
	everybody := slices.Insert(c.Self().Others(), 0, c.cfg.ID)
	c.ask(now, q, everybody, func(now time.Duration, all []poll.Reply) {
		var v verdict
		if all[0].Err == nil {
			v = c.judge(all[0].Hash, all[1:])
		}
		overtaken := slices.ContainsFunc(all, func(a poll.Reply) bool {
			return errors.Is(a.Err, wire.ErrCompacted)
		})
		if overtaken && tries > 1 && c.Self().View.KV.CompactRev() != q.CompactRev {
			c.comparePresentData(now, tries-1, done)
			return
		}
		done(now, all[0], v)
	})
}

// Compare compares this member's data with what the others hold. done gets ErrDataDiffers if it
// differs, or if no majority agrees. Without a hash of another member it gets ErrNotCompared.
func (c *Checker) Compare(now time.Duration, done func(error)) {
	c.compareState(now, func(_ time.Duration, own poll.Reply, v verdict) {
		err := own.Err
		if v.unclear || slices.Contains(v.corrupt, c.cfg.ID) {
			err = ErrDataDiffers
		} else if err == nil && !v.matched {
			err = ErrNotCompared
		}
		done(err)
	})
}
