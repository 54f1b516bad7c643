package replica

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// QuestionKind is what a member is asked.
type QuestionKind int

// The questions.
const (
	// AskVersion asks a member for the version of its server.
	AskVersion QuestionKind = iota
	// AskHash asks a member for the hash of its keyspace at Rev, after the compaction at
	// CompactRev. This member may be asked, too.
	AskHash
	// AskDigest asks another member for machine.View.Digest at Index. It comes in Hash.Hash.
	AskDigest
)

// Question is a question to one member. Answer each one with Replied, also if the member was not
// reached.
type Question struct {
	Round      uint64 // tells questions of different times apart
	Kind       QuestionKind
	To         cluster.ID
	Rev        int64
	CompactRev int64
	Index      uint64
}

// Reply is a member's answer to a question.
type Reply struct {
	Question
	Err     error // the member was not reached, or does not know
	Version string
	Hash    machine.KVHash
}

// round is one question to several members, and their answers.
type round struct {
	id      uint64
	missing int
	replies []Reply
	healed  []cluster.ID // members with another database since the question; 0 stands for all
	done    func(now time.Duration, replies []Reply)
}

// ask puts a question to members. done is called when all have answered, with the answers in the
// order of the members.
func (r *Replica) ask(
	now time.Duration, q Question, to []cluster.ID, done func(time.Duration, []Reply),
) {
	r.lastRound++
	x := &round{id: r.lastRound, missing: len(to), replies: make([]Reply, len(to)), done: done}
	for i, id := range to {
		q.Round, q.To = x.id, id
		x.replies[i].Question = q
		r.pending.Ask = append(r.pending.Ask, q)
	}
	r.rounds = append(r.rounds, x)
	switch {
	case r.closed != nil:
		r.endRounds(r.closed)
	case len(to) == 0:
		r.rounds = slices.Delete(r.rounds, len(r.rounds)-1, len(r.rounds))
		done(now, nil)
	}
}

// endRounds ends the questions that are open: no more answers will come.
func (r *Replica) endRounds(err error) {
	all := r.rounds
	r.rounds = nil
	for _, x := range all {
		for i := range x.replies {
			x.replies[i].Err = err
		}
		x.done(r.lastScan, x.replies)
	}
}

// Replied brings a member's answer.
func (r *Replica) Replied(now time.Duration, a Reply) {
	i := slices.IndexFunc(r.rounds, func(x *round) bool { return x.id == a.Round })
	if i < 0 {
		return
	}
	x := r.rounds[i]
	for j := range x.replies {
		if x.replies[j].To == a.To {
			x.replies[j] = a
			x.missing--
		}
	}
	if x.missing == 0 {
		r.rounds = slices.Delete(r.rounds, i, i+1)
		anybody := slices.Contains(x.healed, 0)
		for j, a := range x.replies {
			if a.Kind != AskVersion && (anybody || slices.Contains(x.healed, a.To) ||
				r.node.Hearing().Foreign(a.To)) {
				x.replies[j].Err = ErrNotCompared
			}
		}
		x.done(now, x.replies)
	}
}
