package replica

import (
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// emptyAfterTicks is how long a follower waits for its newest proposal before it proposes an empty
// command.
const emptyAfterTicks = 3

// numbering is what a follower knows about the proposals that it has sent to leaders. A leader
// accepts them only in the order of their numbers: see docs/decisions/log.md#lost-proposals.
type numbering struct {
	last    uint64          // the number of the last proposal
	applied appliedProposal // the last proposal that has had its effect
}

// appliedProposal is a numbered proposal that has had its effect.
type appliedProposal struct {
	term   uint64
	number uint64
	index  uint64 // the last log index of its apply job
}

// overtakes reports whether the command of a ticket was proposed earlier in the same term.
func (a appliedProposal) overtakes(t *Ticket) bool {
	return t.number != 0 && t.number < a.number && t.term == a.term
}

// number returns the number for the next proposal, and notes it in the tickets of its commands.
func (p *Proposals) number(commands []queued) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.numbers.last++
	for _, x := range commands {
		if x.ticket != nil {
			x.ticket.number = p.numbers.last
		}
	}
	return p.numbers.last
}

// newestProposal is the proposal with the highest number among those that wait for their effect.
type newestProposal struct {
	number uint64
	since  time.Duration // when a tick first saw it, or when the last empty command followed it
}

// repeatLost proposes again what was lost on the way to the leader.
func (r *Replica) repeatLost(now time.Duration) {
	number := r.shared.repeatOvertaken(r.view.Applied, r.node.Term())
	if number == 0 || number != r.newestProposal.number {
		r.newestProposal = newestProposal{number, now}
		return
	}
	if now-r.newestProposal.since >= emptyAfterTicks*r.cfg.Tick {
		r.newestProposal.since = now
		t := ownTicket(now, r.cfg.RequestTimeout, func(Answer) {})
		t.empty = true
		r.proposeBody(t, 0, wire.KindRange, nil)
	}
}

// repeatOvertaken queues commands again that were proposed before one that has had its effect. They
// will never have one. It returns the highest number that still waits in the given term, without
// empty commands; 0 if there is none.
//
// applied is the last log index that the loop knows as applied. Claim can be ahead of it, behind a
// snapshot that holds the effects of the commands. Then Lose has to end their wait first.
func (p *Proposals) repeatOvertaken(applied, term uint64) (newest uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.numbers.last == 0 {
		return 0
	}
	if later := p.numbers.applied; later.index <= applied {
		for _, t := range p.waiting(later.overtakes) {
			if t.empty {
				p.forget(t)
			} else {
				p.again(t)
			}
		}
	}
	for _, t := range p.tickets {
		if t.term == term && !t.empty {
			newest = max(newest, t.number)
		}
	}
	return newest
}
