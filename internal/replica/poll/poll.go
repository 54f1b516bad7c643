// Package poll puts one question to several members, and collects their replies.
package poll

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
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
	// AskDigest asks another member for machine.View.DigestReport from Since to Index.
	AskDigest
	// AskReached is AskHash for a revision that the other member should not have yet. That costs it
	// no read. Do not wait until it has the revision.
	AskReached
)

// Question is a question to one member. Answer each one with Polls.Replied, also if the member
// was not reached.
type Question struct {
	Round      uint64 // tells questions of different times apart
	Kind       QuestionKind
	To         cluster.ID
	Rev        int64
	CompactRev int64
	Index      uint64
	Since      uint64
	// Unplaced are the members whose replies to AskHash need Newest.
	Unplaced []cluster.ID
}

// NeedsNewest reports whether the reply has to tell Newest.
func (q Question) NeedsNewest() bool { return slices.Contains(q.Unplaced, q.To) }

// Newest compares the newest revision of a member with Question.Rev. An etcd does not tell its
// revision at a log index. So it first applies all that the asking member had applied. If its
// revision is then higher, the asking member applies all that the etcd had applied. If the asking
// member is still at Rev after that, only Same is sound. Lower and Higher also count with an error.
type Newest int

// The results.
const (
	Same Newest = iota // or not known
	Lower
	Higher
)

// Reply is a member's answer to a question.
type Reply struct {
	Question
	Err     error // the member was not reached, or does not know
	Version string
	Hash    machine.KVHash
	Newest  Newest
	Digest  digest.Report
}

// round is one question to several members, and their answers.
type round struct {
	id      uint64
	missing int
	replies []Reply
	done    func(now time.Duration, replies []Reply)
}

// Polls are the rounds that wait for replies. The zero value has none.
type Polls struct {
	rounds []*round
	last   uint64
	unsent []Question
	closed error
}

// Ask puts a question to members. done is called when all have answered, with the answers in the
// order of the members.
func (p *Polls) Ask(
	now time.Duration, q Question, to []cluster.ID, done func(time.Duration, []Reply),
) {
	p.last++
	x := &round{id: p.last, missing: len(to), replies: make([]Reply, len(to)), done: done}
	for i, id := range to {
		q.Round, q.To = x.id, id
		x.replies[i].Question = q
		p.unsent = append(p.unsent, q)
	}
	if len(to) == 0 {
		done(now, nil)
		return
	}
	if p.rounds = append(p.rounds, x); p.closed != nil {
		p.Close(now, p.closed)
	}
}

// Unsent appends the questions that have to be sent, and forgets them.
func (p *Polls) Unsent(to []Question) []Question {
	to, p.unsent = append(to, p.unsent...), p.unsent[:0]
	return to
}

// Close ends the open rounds with an error, and those that begin later.
func (p *Polls) Close(now time.Duration, err error) {
	all := p.rounds
	p.rounds, p.closed = nil, err
	for _, x := range all {
		for i := range x.replies {
			x.replies[i] = Reply{Question: x.replies[i].Question, Err: err}
		}
		x.done(now, x.replies)
	}
}

// Replied brings a member's answer.
func (p *Polls) Replied(now time.Duration, a Reply) {
	i := slices.IndexFunc(p.rounds, func(x *round) bool { return x.id == a.Round })
	if i < 0 {
		return
	}
	x := p.rounds[i]
	for j := range x.replies {
		if x.replies[j].To == a.To {
			x.replies[j] = a
			x.missing--
		}
	}
	if x.missing == 0 {
		p.rounds = slices.Delete(p.rounds, i, i+1)
		x.done(now, x.replies)
	}
}
