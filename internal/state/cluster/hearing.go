package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/history"
)

// Self is what a member compares the answers of witnesses with. It must not be older than they are.
type Self struct {
	Log    LogState
	Holds  history.Position
	Voters []ID
}

// Hearing decides from the answers of the other members whether this one may take part in its
// cluster. A start and the running member use the same rules: see docs/decisions/integrity.md.
type Hearing struct {
	// Refusal is a *DataLossError or an *OtherHistoryError once the member has to end.
	Refusal error
	// Older is set while the member has an older copy, and must not send or take any message.
	Older bool

	answers  []answer // the last one of each member, by ID
	rejoined bool     // what others remember from before their start counts no longer
}

type answer struct {
	*Witness
	foreign bool
}

// Rejoin has the conditions under which a member with an older copy takes part again.
type Rejoin struct {
	// Term is above each term in which it can have voted.
	Term uint64
	// Longest is the end of the longest log. It must not elect a member that has less.
	Longest Progress
}

// Hear takes an answer. It returns a Rejoin if that ends the wait of an older copy.
func (h *Hearing) Hear(me Self, w *Witness) *Rejoin {
	a := answer{w, me.Holds.Conflicts(w.Position())}
	h.Forget(w.Asked())
	h.answers = append(h.answers, a)
	slices.SortFunc(h.answers, func(a, b answer) int {
		return cmp.Compare(a.Asked(), b.Asked())
	})
	switch {
	case h.Refusal != nil:
	case a.foreign: // its numbers are those of another log
		h.countForeign(me, w)
	default:
		h.checkLoss(me, w)
	}
	if h.Refusal != nil || !h.Older || len(h.Awaited(me)) > 0 {
		return nil
	}
	return h.rejoin(me)
}

// Forget drops the answer of a member that does not answer any more.
func (h *Hearing) Forget(id ID) {
	h.answers = slices.DeleteFunc(h.answers, func(a answer) bool { return a.Asked() == id })
}

func (h *Hearing) answerOf(id ID) answer {
	for _, a := range h.answers {
		if a.Asked() == id {
			return a
		}
	}
	return answer{}
}

// Foreign reports whether a member has another history.
func (h *Hearing) Foreign(id ID) bool { return h.answerOf(id).foreign }

// Silences reports whether this member must not exchange raft messages with another one.
func (h *Hearing) Silences(id ID) bool {
	return h.Refusal != nil || h.Older || h.Foreign(id)
}

// Holds returns the position in the last answer of a member.
func (h *Hearing) Holds(id ID) (_ history.Position, heard bool) {
	if a := h.answerOf(id); a.Witness != nil {
		return a.Position(), true
	}
	return history.Position{}, false
}

// LimitsDisagree reports whether only some members would accept one more learner.
func (h *Hearing) LimitsDisagree(learners, ownLimit int) bool {
	return slices.ContainsFunc(h.answers, func(a answer) bool {
		return a.MaxLearners > 0 && learners < a.MaxLearners != (learners < ownLimit)
	})
}

// countForeign ends this member if a quorum has the history of a witness.
func (h *Hearing) countForeign(me Self, w *Witness) {
	var others []ID
	for _, id := range me.Voters {
		if a := h.answerOf(id); a.foreign && !a.Position().Conflicts(w.Position()) {
			others = append(others, a.Own.Member)
		}
	}
	if len(others) > len(me.Voters)/2 {
		h.Refusal = &OtherHistoryError{Member: me.Log.Member, Has: me.Holds,
			Unused: me.Log.unused(), Others: others, Theirs: w.Position()}
	}
}

func (h *Hearing) checkLoss(me Self, w *Witness) {
	loss := me.Log.Check(w)
	if loss == nil {
		return
	}
	// A witness that has seen more since its own start may still count on it, or see a twin.
	if !loss.OlderCopy() || w.Run == nil || !me.Holds.Agrees(w.Position()) && !h.rejoined ||
		me.Log.lacks(ProgressOf(w.Run.Seen, me.Log.Member)) {
		h.Refusal = loss
	} else if !h.rejoined {
		h.Older = true
	}
}

// Awaited returns the voters that an older copy still has to hear.
func (h *Hearing) Awaited(me Self) []ID {
	voters, newest := slices.Clone(me.Voters), me.Holds.Index
	for _, a := range h.answers { // the members may have changed since the copy
		if !a.foreign && a.Run != nil && a.Position().Index > newest {
			voters, newest = Voters(a.Run.Voters), a.Position().Index
		}
	}
	return slices.DeleteFunc(voters, func(id ID) bool {
		a := h.answerOf(id)
		return id == me.Log.Member ||
			a.Witness != nil && a.InPlaceOf == 0 && !a.foreign && a.Run != nil
	})
}

func (h *Hearing) rejoin(me Self) *Rejoin {
	h.Older, h.rejoined = false, true
	r := &Rejoin{Term: me.Log.Term}
	for _, a := range h.answers {
		if a.foreign || a.Run == nil {
			continue
		}
		r.Term = max(r.Term, a.Own.Term)
		for _, p := range a.Others {
			r.Term = max(r.Term, p.Term)
		}
		last := a.Run.Last
		if slices.Contains(Voters(a.Run.Voters), a.Own.Member) && (last.Term > r.Longest.Term ||
			last.Term == r.Longest.Term && last.Index > r.Longest.Index) {
			r.Longest = last
		}
	}
	r.Term++
	return r
}

// OtherHistoryError tells that a quorum of the cluster has data that do not continue those of this
// member. Nobody but the operator knows which are the right ones.
type OtherHistoryError struct {
	Member ID
	Has    history.Position
	Unused bool // the member has not served with these data
	Others []ID
	Theirs history.Position
}

func (e *OtherHistoryError) Error() string {
	text := fmt.Sprintf("member %s has another history than its cluster: it holds %v, and the "+
		"quorum (%s) holds %v", e.Member, e.Has, Join(e.Others), e.Theirs)
	switch id := e.Has.History.Name(); {
	case e.Unused: // etcd's words, which scripts look for
		text += ". The cluster has already been bootstrapped with other data"
	case id != 0 && id == e.Theirs.History.Name():
		text += ". Their logs have parted: one side has gone on from older copies"
	}
	return text
}

// Join lists IDs for people.
func Join(ids []ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.String()
	}
	return strings.Join(names, ", ")
}

// Voters returns the IDs of the members that vote.
func Voters(members []Member) (ids []ID) {
	for _, m := range members {
		if !m.IsLearner {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
