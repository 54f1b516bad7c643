package replica

import (
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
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

// ErrNotCompared answers CompareData if no other member gave a hash that can be compared.
var ErrNotCompared = errors.New("no other member has confirmed this member's data")

// ErrDataDiffers answers CompareData if this member's data is not what most others hold.
var ErrDataDiffers = errors.New("this member's data differs from what the others hold")

// comparisons is what the replica remembers of comparing the members' data.
type comparisons struct {
	newest     machine.KVHash // that a compaction has left behind here
	comparedTo int64          // the revision of the last compaction that all members agree on
	lastHashes time.Duration
	comparing  bool
	// comparingStart is set while this member's data is compared after its start.
	comparingStart bool
	startDone      bool // this member's data was compared after its start
	nextStart      time.Duration
	checking       bool // the members' present data are being compared
	lastCheck      time.Duration

	comparingDigests bool
	lastDigests      time.Duration
}

// Compacted tells that a compaction has left behind this hash of what was there before.
func (r *Replica) Compacted(h machine.KVHash) { r.newest = h }

// forgetHashes makes sure that no hash of this member's former database is compared.
func (r *Replica) forgetHashes() {
	r.newest = machine.KVHash{}
	for _, x := range r.rounds {
		x.healed = append(x.healed, 0)
	}
}

// setView takes the next state. It leaves the members whose alarms have ended out of all open
// comparisons: their hashes may be those of their former databases.
func (r *Replica) setView(next *machine.View) {
	for _, a := range r.view.Alarms {
		if a.Type == pb.AlarmType_CORRUPT && !slices.Contains(next.Alarms, a) {
			for _, x := range r.rounds {
				x.healed = append(x.healed, a.Member)
			}
		}
	}
	if next.BesideEtcd && !r.view.BesideEtcd {
		r.event(&EtcdNoted{})
	}
	r.view = next
}

// verdict is what the members' hashes say: which members differ from the majority. Without a
// majority no member can be named.
type verdict struct {
	corrupt   []cluster.ID
	unclear   bool
	undecided bool // unclear, but only until more members answer
	complete  bool // every member has answered
	shared    bool // a majority of all members has the data of this one, and so has the leader
	matched   bool // another member has the data of this one
}

// judge compares a hash of this member with the others' at the same revision, over the same
// compaction. Where no key lives, equal data may have different hashes: every hash matches then.
func (r *Replica) judge(own machine.KVHash, others []Reply) verdict {
	v := verdict{complete: true}
	type vote struct {
		hash uint32
		ids  []cluster.ID
	}
	votes := []vote{{own.Hash, []cluster.ID{r.cfg.ID}}}
	n := 1
	for _, a := range others {
		if a.Err != nil || a.Hash.CompactRev != own.CompactRev {
			v.complete = false
			continue
		}
		n++
		if own.Unsteady && !sabotage.On(r.cfg.Sabotage.CompareUnsteady) {
			a.Hash.Hash = own.Hash
		}
		i := slices.IndexFunc(votes, func(x vote) bool { return x.hash == a.Hash.Hash })
		if i < 0 {
			i = len(votes)
			votes = append(votes, vote{hash: a.Hash.Hash})
		}
		votes[i].ids = append(votes[i].ids, a.To)
	}
	same := votes[0].ids
	v.matched = len(same) > 1
	if v.shared = 2*len(same) > 1+len(others) && slices.Contains(same, r.leader); len(votes) == 1 {
		return v
	}
	v.unclear = !slices.ContainsFunc(votes, func(x vote) bool { return 2*len(x.ids) > n })
	if !v.unclear {
		for _, x := range votes {
			if 2*len(x.ids) <= n {
				v.corrupt = append(v.corrupt, x.ids...)
			}
		}
	}
	slices.Sort(v.corrupt)
	return v
}

// accuse raises the CORRUPT alarm for the members that a verdict names, or for none in particular.
func (r *Replica) accuse(v verdict, own machine.KVHash) {
	ids := v.corrupt
	if v.unclear {
		ids = []cluster.ID{0}
	}
	for _, id := range ids {
		if r.alarmed(id) {
			continue
		}
		if v.undecided || !r.mayRaiseCorrupt() {
			r.event(&AlarmPostponed{Member: id})
			continue
		}
		r.event(&DataDiffers{Member: id, Rev: own.Rev, CompactRev: own.CompactRev, Hash: own.Hash})
		r.proposeOwn(nil, 0, wire.KindAlarm, &pb.AlarmRequest{
			Action:   pb.AlarmRequest_ACTIVATE,
			MemberID: uint64(id),
			Alarm:    pb.AlarmType_CORRUPT,
		})
	}
}

// endAlarmsOfRemoved ends the CORRUPT alarms of members that were removed. They would stop the
// writes of all members, although the wrong data have gone. A leader calls it.
func (r *Replica) endAlarmsOfRemoved() {
	for _, a := range r.view.Alarms {
		if a.Type == pb.AlarmType_CORRUPT && r.view.Cluster.Removed(a.Member) {
			r.proposeOwn(nil, r.leadTerm, wire.KindAlarm, &pb.AlarmRequest{
				Action: pb.AlarmRequest_DEACTIVATE, MemberID: uint64(a.Member), Alarm: a.Type})
		}
	}
}

// mayRaiseCorrupt reports whether all members would follow the same rule after a CORRUPT alarm.
func (r *Replica) mayRaiseCorrupt() bool { return r.view.BesideEtcd || !r.roster().BesideEtcd() }

func (r *Replica) alarmed(id cluster.ID) bool {
	return slices.Contains(r.view.Alarms, machine.Alarm{Member: id, Type: pb.AlarmType_CORRUPT})
}

// compareCompactions compares the newest hash that a compaction has left behind. A leader calls it
// once a second.
func (r *Replica) compareCompactions(now time.Duration) {
	own := r.newest
	if r.cfg.CompareEvery <= 0 || r.comparing || now-r.lastHashes < r.cfg.CompareEvery ||
		own.Rev <= r.comparedTo || r.members.alone {
		return
	}
	r.comparing, r.lastHashes = true, now
	q := Question{Kind: AskHash, Rev: own.Rev, CompactRev: own.CompactRev}
	r.ask(now, q, r.roster().Others(), func(_ time.Duration, all []Reply) {
		r.comparing = false
		v := r.judge(own, all)
		r.accuse(v, own)
		if v.complete {
			r.comparedTo = own.Rev
		}
	})
}

// compareAtStart compares what this member holds with what the others do, once after its start. The
// others compare with a leader, so a leader need not. A member that is down compares at its own
// start. Every member calls it once a second.
func (r *Replica) compareAtStart(now time.Duration) {
	if r.startDone || r.comparingStart || !r.open || now < r.nextStart {
		return
	}
	size := r.shared.InUse()
	if r.members.alone || r.leadTerm != 0 || size > r.cfg.CheckAtStart {
		r.startDone = true
		if !r.members.alone && r.leadTerm == 0 {
			r.event(&NotCompared{InUse: size})
		}
		return
	}
	r.comparingStart = true
	r.compareState(now, func(end time.Duration, own Reply, v verdict) {
		r.comparingStart = false
		r.nextStart = end + max(compareAgain, pauseFactor*(end-now))
		r.accuse(v, own.Hash)
		r.startDone = r.startDone || (v.complete || v.shared) && own.Kind == AskHash &&
			(r.mayRaiseCorrupt() || !v.unclear && len(v.corrupt) == 0)
	})
}

// comparePresent compares the present data of all members from time to time. A leader calls it once
// a second.
func (r *Replica) comparePresent(now time.Duration) {
	if r.cfg.CheckEvery <= 0 || r.checking || now-r.lastCheck < r.cfg.CheckEvery ||
		r.members.alone {
		return
	}
	r.checking = true
	r.compareState(now, func(end time.Duration, own Reply, v verdict) {
		r.checking, r.lastCheck = false, end
		r.accuse(v, own.Hash)
	})
}

// comparePresentData asks all members for their hashes at this member's revision, and calls done
// with the verdict, which is empty if this member has no hash. All members hash at the same time:
// after a long scan here, the others may have compacted the revision.
func (r *Replica) comparePresentData(
	now time.Duration, tries int, done func(now time.Duration, own Reply, v verdict),
) {
	q := Question{Kind: AskHash, Rev: r.view.KV.Rev(), CompactRev: r.view.KV.CompactRev()}
	everybody := slices.Insert(r.roster().Others(), 0, r.cfg.ID)
	r.ask(now, q, everybody, func(now time.Duration, all []Reply) {
		var v verdict
		if all[0].Err == nil {
			v = r.judge(all[0].Hash, all[1:])
		}
		overtaken := slices.ContainsFunc(all, func(a Reply) bool {
			return errors.Is(a.Err, wire.ErrCompacted)
		})
		if overtaken && tries > 1 && r.view.KV.CompactRev() != q.CompactRev {
			r.comparePresentData(now, tries-1, done)
			return
		}
		done(now, all[0], v)
	})
}

// CompareData compares this member's data with what the others hold. The error of the answer is
// ErrDataDiffers if it differs, or if no majority agrees. Without a hash of another member it is
// ErrNotCompared. The deadline of the ticket does not count: each question has its own.
func (r *Replica) CompareData(now time.Duration, t *Ticket) {
	r.compareState(now, func(_ time.Duration, own Reply, v verdict) {
		err := own.Err
		if v.unclear || slices.Contains(v.corrupt, r.cfg.ID) {
			err = ErrDataDiffers
		} else if err == nil && !v.matched {
			err = ErrNotCompared
		}
		if r.closed != nil {
			err = r.closed
		}
		r.deliver([]Answer{{Ticket: t, Err: err}})
	})
}
