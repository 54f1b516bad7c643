package integrity

import (
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// ErrNoSource ends a heal that has no member to ask.
var ErrNoSource = errors.New("there is no other member to heal from")

// ErrNotAhead refuses a copy for a halted member that the others have not overtaken yet.
var ErrNotAhead = errors.New("this member has halted, and needs a majority of other members " +
	"that has gone on without it: start those that are down, and try again in a few seconds")

var errGap = errors.New("the log does not reach back to the image any more")

var errOtherHistory = errors.New("a heal would discard data that the source does not continue")

// HealStep is one piece of the work of a heal.
type HealStep int

// The steps, in their usual order.
const (
	HealFetch    HealStep = iota // get a database from Source, and set Database
	HealAwait                    // wait until this member has applied as much as Database
	HealFollow                   // apply Entries to Database
	HealPause                    // stop applying entries, for as long as Paused is true
	HealFlush                    // make Database durable
	HealUse                      // make the next start open Database
	HealReplace                  // put Database into use, and call Replaced
	HealCompare                  // call CompareData
	HealEndAlarm                 // propose Alarm
	HealFail                     // end the member's writing with Err
	HealRemove                   // close and delete Database
	HealInstall                  // for a halted member: call InstallCopy, and catch up
	HealDone                     // Err is the result
)

// HealConfig is what a heal starts with.
type HealConfig struct {
	ID     cluster.ID
	Leader cluster.ID
	Chunk  uint64                  // how many entries one HealFollow applies at most
	Halted bool                    // the member applies no entries
	Moves  map[cluster.ID][]string // more peer URLs of members
	// RemovesInUse is a defect for tests: a heal that is given up removes the database in use.
	RemovesInUse bool
}

// Heal replaces a member's database by a copy of another member's, and applies the entries that
// came later. The log is the same on all members, so the result is what the others have.
//
// Carry out Step and call Next, until Step is HealDone. One goroutine at a time may use a Heal.
// Hold the log meanwhile, with replica.Shared.HoldLog.
type Heal struct {
	Step     HealStep
	Source   Source
	Database *machine.Machine
	Index    uint64 // that Database had when it came
	Paused   bool   // the member must not apply entries during this step
	Err      error

	cfg     HealConfig
	sources []Source // that were not asked yet
	upTo    uint64   // the last entry of HealFollow
	near    bool     // upTo was the member's applied index, so a pause will be short
	givenUp error
}

// Source is a member and one of its peer URLs.
type Source struct {
	ID  cluster.ID
	URL string
}

// NewHeal begins a heal of the member whose state is v.
func NewHeal(cfg HealConfig, v *machine.View) *Heal {
	h := &Heal{cfg: cfg, Err: ErrNoSource}
	for _, m := range healFrom(v, cfg.ID, cfg.Leader) {
		for _, url := range slices.Concat(cfg.Moves[m.ID], m.PeerURLs) {
			h.sources = append(h.sources, Source{m.ID, url})
		}
	}
	h.Step = h.nextSource()
	return h
}

// GiveUp tells that the caller has gone, or that the member has failed; nil tells nothing. Go on
// with the steps: the heal ends as soon as that is safe.
func (h *Heal) GiveUp(why error) {
	if h.givenUp == nil {
		h.givenUp = why
	}
}

// Next takes the result of a step and the member's present state, and chooses the next step.
func (h *Heal) Next(v *machine.View, err error) {
	if err != nil {
		h.Step = h.afterError(err)
	} else {
		h.Step = h.afterSuccess(v)
	}
}

func (h *Heal) afterSuccess(v *machine.View) HealStep {
	switch h.Step {
	case HealFetch:
		h.Index, h.Err, h.near = h.Database.Applied(), nil, false
		if own, other := v.Position(), h.Database.View().Position(); own.Conflicts(other) {
			return h.abandon(fmt.Errorf("%w: this member holds %v, and member %s holds %v. Nothing "+
				"was changed. Run `cairn doctor`", errOtherHistory, own, h.Source.ID, other))
		}
		if h.cfg.Halted {
			return HealInstall
		}
		return h.catchUp(v)
	case HealInstall:
		return HealCompare
	case HealAwait, HealFollow:
		return h.catchUp(v)
	case HealPause:
		h.Paused = true
		return h.catchUp(v)
	case HealFlush:
		return HealUse
	case HealUse:
		return HealReplace
	case HealReplace:
		// The database belongs to the member now, even if the caller has gone.
		h.Paused, h.Err = false, h.givenUp
		if h.givenUp == nil {
			return HealCompare
		}
		if sabotage.On(h.cfg.RemovesInUse) {
			return HealRemove
		}
	case HealCompare:
		// An alarm that stops the whole cluster may have other causes. The operator ends it.
		if v.Corrupt(h.cfg.ID) {
			return HealEndAlarm
		}
	case HealFail:
		return h.abandon(h.Err)
	case HealRemove:
		// This source is of no use, at all of its URLs.
		if errors.Is(h.Err, errGap) || errors.Is(h.Err, errOtherHistory) {
			h.sources = slices.DeleteFunc(h.sources, func(s Source) bool {
				return s.ID == h.Source.ID
			})
			return h.nextSource()
		}
	}
	return HealDone
}

func (h *Heal) afterError(err error) HealStep {
	h.Err = err
	switch h.Step {
	case HealFetch:
		return h.nextSource()
	case HealAwait, HealFollow, HealPause, HealFlush:
		return h.abandon(err)
	case HealInstall:
		if errors.Is(err, ErrNotAhead) {
			return HealRemove
		}
	case HealUse:
		return HealFail // nobody knows which database the next start opens
	}
	if errors.Is(err, ErrDataDiffers) || errors.Is(err, ErrNotCompared) {
		h.Err = fmt.Errorf("the database was exchanged at index %d, but %w", h.Index, err)
	}
	h.Paused = false
	return HealDone
}

func (h *Heal) nextSource() HealStep {
	if len(h.sources) == 0 || h.givenUp != nil {
		return HealDone
	}
	h.Source, h.sources = h.sources[0], h.sources[1:]
	return HealFetch
}

// catchUp brings the new database and the member to the same index. The member pauses only for the
// last few entries.
func (h *Heal) catchUp(v *machine.View) HealStep {
	switch at := h.Database.Applied(); {
	case h.givenUp != nil:
		return h.abandon(h.givenUp)
	case at > v.Applied:
		return HealAwait
	case at < v.Applied && (h.Paused || !h.near || v.Applied-at >= h.cfg.Chunk):
		h.upTo = min(v.Applied, at+h.cfg.Chunk)
		h.near = h.upTo == v.Applied
		return HealFollow
	case !h.Paused:
		return HealPause
	}
	return HealFlush // a start looks for a database that is as new as the last mark in the log
}

func (h *Heal) abandon(err error) HealStep {
	h.Paused, h.Err = false, err
	return HealRemove
}

// Entries returns the entries for HealFollow.
func (h *Heal) Entries(log node.DiskLog) ([]*raftpb.Entry, error) {
	entries, err := log.Entries(h.Database.Applied()+1, h.upTo, node.ReadBytes)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errGap, err)
	}
	h.near = h.near && entries[len(entries)-1].GetIndex() == h.upTo
	return entries, nil
}

// Alarm returns the command for HealEndAlarm.
func (h *Heal) Alarm() *pb.AlarmRequest { return Alarm(pb.AlarmRequest_DEACTIVATE, h.cfg.ID) }

// healFrom returns the members whose databases a member may take when its own is wrong: all others
// without a CORRUPT alarm, the leader first.
func healFrom(v *machine.View, me, leader cluster.ID) []cluster.Member {
	var from []cluster.Member
	for _, m := range v.Cluster.Members() {
		switch {
		case m.ID == me || v.Corrupt(m.ID):
		case m.ID == leader:
			from = slices.Insert(from, 0, m)
		default:
			from = append(from, m)
		}
	}
	return from
}
