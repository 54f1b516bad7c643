package replica

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// maxReads bounds the linearizable reads that wait.
	maxReads = 100_000
	// slowRead is how long a read may wait for the leader to confirm itself without being counted.
	slowRead = 500 * time.Millisecond
)

// reads are the linearizable reads that wait. Raft answers them in the order in which they came.
type reads struct {
	// asked wait for a read index, the oldest first. An entry is nil once its read has timed out.
	asked    []*Ticket
	timedOut int // how many of asked are nil
	// behind have a read index that is not applied yet.
	behind []*Ticket
}

// Read answers t once the view holds everything that was acknowledged before.
func (r *Replica) Read(t *Ticket) {
	rs := &r.reads
	err := redirect(t, r.judging.refusing)
	if err == nil {
		err = r.closed
	}
	if err == nil {
		err = r.cutOff()
	}
	if err == nil && len(rs.asked)-rs.timedOut+len(rs.behind) >= maxReads {
		err = wire.OverloadReadIndex
	}
	if err != nil {
		r.deliver([]Answer{{Ticket: t, Err: err}})
		return
	}
	r.node.Read()
	rs.asked = append(rs.asked, t)
}

// NextWork is when Work has something to do without a new input.
func (r *Replica) NextWork() time.Duration {
	if at, wait := r.node.ReadsDue(); wait {
		return min(at, r.NextTick())
	}
	return r.NextTick()
}

// readsDone takes the read indexes that the leader has confirmed.
func (r *Replica) readsDone(now time.Duration, rounds []node.ReadsDone) {
	rs := &r.reads
	slow := 0
	for _, round := range rounds {
		for _, t := range rs.asked[:round.Count] {
			if t == nil {
				rs.timedOut--
				continue
			}
			if now-t.Since > slowRead && !t.Background {
				slow++
			}
			t.readIndex = round.Index
			rs.behind = append(rs.behind, t)
		}
		rs.asked = slices.Delete(rs.asked, 0, round.Count)
	}
	if slow > 0 {
		r.event(&ReadsSlow{Count: slow})
	}
}

// releaseReads answers the reads whose index is applied.
func (r *Replica) releaseReads() {
	applied := r.view.Applied
	r.endReads(nil, func(t *Ticket) bool {
		return t.readIndex <= applied || sabotage.On(r.cfg.Sabotage.StaleReads)
	})
}

func (r *Replica) endReads(err error, which func(*Ticket) bool) {
	rs := &r.reads
	if len(rs.behind) == 0 {
		return
	}
	r.answers = r.answers[:0]
	rs.behind = slices.DeleteFunc(rs.behind, func(t *Ticket) bool {
		if which(t) {
			r.answers = append(r.answers, Answer{Ticket: t, Err: err})
			return true
		}
		return false
	})
	r.deliver(r.answers)
}

// failReads ends the waits of the reads that which selects, with a read index or without one.
func (r *Replica) failReads(err error, which func(*Ticket) bool) {
	r.answers = r.answers[:0]
	failed := 0
	for i, t := range r.reads.asked {
		if t != nil && which(t) {
			r.reads.asked[i] = nil
			r.reads.timedOut++
			if !t.Background {
				failed++
			}
			r.answers = append(r.answers, Answer{Ticket: t, Err: err})
		}
	}
	if failed > 0 {
		r.event(&ReadsFailed{Count: failed})
	}
	r.deliver(r.answers)
	r.endReads(err, which)
}

func allTickets(*Ticket) bool { return true }
