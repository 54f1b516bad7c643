package replica

import (
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// compareAgain is the time between two tries to compare this member's data with the others' after a
// start.
const compareAgain = 5 * time.Second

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
	lastStart      time.Duration
	checking       bool // the members' present data are being compared
	lastCheck      time.Duration
}

// Compacted tells that a compaction has left behind this hash of what was there before.
func (r *Replica) Compacted(h machine.KVHash) { r.newest = h }

// verdict is what the members' hashes say: which members differ from the majority. Without a
// majority no member can be named.
type verdict struct {
	corrupt  []cluster.ID
	unclear  bool
	complete bool // every member has answered
	shared   bool // a majority of all members has the data of this one, and so has the leader
}

// judge compares a hash of this member with the others' at the same revision, over the same
// compaction.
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
		i := slices.IndexFunc(votes, func(x vote) bool { return x.hash == a.Hash.Hash })
		if i < 0 {
			i = len(votes)
			votes = append(votes, vote{hash: a.Hash.Hash})
		}
		votes[i].ids = append(votes[i].ids, a.To)
	}
	same := votes[0].ids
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

// compare asks the others for their hashes and calls done with the verdict. Where no key lives,
// equal data may have different hashes: that is not compared.
func (r *Replica) compare(
	now time.Duration, own machine.KVHash, done func(now time.Duration, v verdict),
) {
	if own.Unsteady && !r.cfg.Sabotage.CompareUnsteady {
		done(now, verdict{complete: true})
		return
	}
	r.ask(now, AskHash, own.Rev, r.others(), func(now time.Duration, all []Reply) {
		done(now, r.judge(own, all))
	})
}

// accuse raises the CORRUPT alarm for the members that a verdict names, or for none in particular.
func (r *Replica) accuse(v verdict, own machine.KVHash) {
	ids := v.corrupt
	if v.unclear {
		ids = []cluster.ID{0}
	}
	for _, id := range ids {
		if slices.ContainsFunc(r.view.Alarms, func(a machine.Alarm) bool {
			return a.Type == pb.AlarmType_CORRUPT && a.Member == id
		}) {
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

// compareCompactions compares the newest hash that a compaction has left behind. A leader calls it
// once a second.
func (r *Replica) compareCompactions(now time.Duration) {
	own := r.newest
	if r.cfg.CompareEvery <= 0 || r.comparing || now-r.lastHashes < r.cfg.CompareEvery ||
		own.Rev <= r.comparedTo || r.members.alone {
		return
	}
	r.comparing, r.lastHashes = true, now
	r.compare(now, own, func(_ time.Duration, v verdict) {
		r.comparing = false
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
	if r.startDone || r.comparingStart || !r.open || r.lastStart != 0 &&
		now-r.lastStart < compareAgain {
		return
	}
	r.lastStart = now
	size := r.shared.InUse()
	if r.members.alone || r.leadTerm != 0 || size > r.cfg.CheckAtStart {
		r.startDone = true
		if !r.members.alone && r.leadTerm == 0 {
			r.event(&NotCompared{InUse: size})
		}
		return
	}
	r.comparingStart = true
	r.comparePresentData(now, func(own machine.KVHash, v verdict, err error) {
		r.comparingStart = false
		if err == nil {
			r.accuse(v, own)
			r.startDone = r.startDone || v.complete || v.shared
		}
	})
}

// comparePresent compares the present data of all members from time to time. A leader calls it once
// a second.
func (r *Replica) comparePresent(now time.Duration) {
	if r.cfg.CheckEvery <= 0 || r.checking || now-r.lastCheck < r.cfg.CheckEvery ||
		r.members.alone {
		return
	}
	r.checking, r.lastCheck = true, now
	r.comparePresentData(now, func(own machine.KVHash, v verdict, err error) {
		r.checking = false
		if err == nil {
			r.accuse(v, own)
		}
	})
}

// comparePresentData hashes this member's keyspace, asks the others for their hashes at the same
// revision, and calls done with the verdict.
func (r *Replica) comparePresentData(
	now time.Duration, done func(own machine.KVHash, v verdict, err error),
) {
	r.ownHash(now, func(now time.Duration, own machine.KVHash, err error) {
		if err != nil {
			done(own, verdict{}, err)
			return
		}
		r.compare(now, own, func(_ time.Duration, v verdict) { done(own, v, nil) })
	})
}

// ownHash has this member's keyspace hashed, which may take a while.
func (r *Replica) ownHash(
	now time.Duration, done func(now time.Duration, own machine.KVHash, err error),
) {
	r.ask(now, AskHash, 0, []cluster.ID{r.cfg.ID}, func(now time.Duration, all []Reply) {
		done(now, all[0].Hash, all[0].Err)
	})
}

// CompareData compares this member's data with what the others hold. The error of the answer is
// ErrDataDiffers if it differs, or if no majority agrees.
func (r *Replica) CompareData(now time.Duration, t *Ticket) {
	r.comparePresentData(now, func(_ machine.KVHash, v verdict, err error) {
		if v.unclear || slices.Contains(v.corrupt, r.cfg.ID) {
			err = ErrDataDiffers
		}
		if r.closed != nil {
			err = r.closed
		}
		r.deliver([]Answer{{Ticket: t, Err: err}})
	})
}
