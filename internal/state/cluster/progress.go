package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/state/history"
)

// Progress is what a member has had on its disk. Neither number ever falls, unless the member loses
// data. Progress is not replicated: each member remembers what it has seen of the others.
type Progress struct {
	Member ID     `json:"member"`
	Term   uint64 `json:"term"`
	// Index is that of a committed entry.
	Index uint64 `json:"index"`
}

// ProgressOf returns the progress of a member in a list. Its numbers are 0 if the list lacks it.
func ProgressOf(all []Progress, id ID) Progress {
	for _, p := range all {
		if p.Member == id {
			return p
		}
	}
	return Progress{Member: id}
}

// Witness is what one member knows of all members (docs/format/progress.md).
type Witness struct {
	Cluster ID `json:"cluster"`
	// Own is the progress of the witness itself. EntryTerm is the term of the entry at Own.Index.
	Own       Progress `json:"own"`
	EntryTerm uint64   `json:"entryTerm"`
	// Others is what it remembers of the other members.
	Others []Progress `json:"others"`
	// Published are the members that have served: the cluster knows their client URLs.
	Published []ID `json:"published"`
	// Holds is nil below level 3. Run is nil, too, until the upgrade is finished.
	Holds *history.Position `json:"holds,omitempty"`
	Run   *Run              `json:"run,omitempty"`
	// MaxLearners is the option of the witness, 0 below level 3.
	MaxLearners int `json:"maxLearners,omitempty"`
	// Condition is nil below level 3.
	Condition *Condition `json:"autopilot,omitempty"`
	// InPlaceOf is the member that was asked, if the witness has answered at its address.
	InPlaceOf ID `json:"-"`
}

// Asked returns the member at whose address the witness has answered.
func (w *Witness) Asked() ID { return cmp.Or(w.InPlaceOf, w.Own.Member) }

// Run is what a member with an older copy needs to know of a witness to take part again.
type Run struct {
	// Seen is the part of Others that the witness has seen since its start.
	Seen []Progress `json:"seen"`
	// Last is the last entry in its log, which may not be committed.
	Last Progress `json:"last"`
	// Voters have only IDs and peer URLs.
	Voters []Member `json:"voters"`
}

// Position returns what the witness holds, as far as it tells.
func (w *Witness) Position() history.Position {
	if w.Holds == nil {
		return history.Position{Index: w.Own.Index}
	}
	return *w.Holds
}

// Published returns the members whose client URLs the cluster knows.
func Published(members []Member) (ids []ID) {
	for _, m := range members {
		if len(m.ClientURLs) > 0 {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// LogState is what the log of a member holds now.
type LogState struct {
	Member    ID
	Term      uint64
	Vote      ID
	LastIndex uint64
	LastTerm  uint64
}

// unused reports whether the log is as a first start or a restore makes it. These write term 1, and
// every leader has a later term. Without pre-votes, a member raises its term all alone.
func (l LogState) unused() bool { return l.LastTerm <= 1 && (l.Term <= 1 || l.Vote == l.Member) }

func (l LogState) lacks(had Progress) bool { return had.Term > l.Term || had.Index > l.LastIndex }

// Check returns nil unless the witness proves that the log has lost something. The state of the log
// must not be older than the answer of the witness.
func (l LogState) Check(w *Witness) *DataLossError {
	had := ProgressOf(w.Others, l.Member)
	if l.lacks(had) || l.unused() && slices.Contains(w.Published, l.Member) {
		return &DataLossError{Has: l, Had: had, Witness: w.Own.Member}
	}
	return nil
}

// DataLossError tells that a member has forgotten entries or votes. It must never vote again: it
// could elect a leader that lacks acknowledged writes.
type DataLossError struct {
	Has     LogState
	Had     Progress
	Witness ID
}

// OlderCopy reports whether the member has a part of its data.
func (e *DataLossError) OlderCopy() bool { return !e.Has.unused() }

func (e *DataLossError) Error() string {
	if !e.OlderCopy() {
		return fmt.Sprintf("member %s has already been bootstrapped: its data is gone, "+
			"or a backup has taken its place", e.Has.Member)
	}
	return fmt.Sprintf("member %s has an older copy of its data: it is at entry %d and term %d, "+
		"but member %s has seen it at entry %d and term %d",
		e.Has.Member, e.Has.LastIndex, e.Has.Term, e.Witness, e.Had.Index, e.Had.Term)
}
