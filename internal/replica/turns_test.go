package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// heavy returns a write that fills the window alone.
func heavy(id uint64, from turns.Who) *Attempt {
	return &Attempt{ID: id, Request: machine.Request{From: from, Work: turns.MaxCost}}
}

func TestAnAlarmOfTheMemberTakesNoTurn(t *testing.T) {
	n, p, ann := leader(t), NewProposals(), turns.Who{Client: "ann"}
	require.NoError(t, p.submitInTurn(&Ticket{}, heavy(1, ann), []byte("put")))
	p.turns.Limit = 0
	alarm := &Attempt{ID: 2, Request: machine.Request{Kind: wire.KindAlarm, From: ann}}
	require.Equal(t, wire.OverloadWriteQueue, p.submitInTurn(&Ticket{}, alarm, []byte("of ann")))
	alarm.From = turns.Who{}
	require.NoError(t, p.submitInTurn(&Ticket{}, alarm, []byte("alarm")))
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"put", "alarm"}, drain(t, n))
	require.Len(t, p.Claim([]machine.Result{{ID: 2}}, 1, nil), 1)
}

// A program that ends revokes its lease, and may not wait for the response.
func TestARevokeOutlivesItsCaller(t *testing.T) {
	n, p := leader(t), NewProposals()
	require.NoError(t, p.submitInTurn(&Ticket{}, heavy(1, turns.Who{}), []byte("put")))
	gone := &Ticket{Gone: func() bool { return true }}
	require.NoError(t, p.submitInTurn(gone, heavy(2, turns.Who{Urgent: true}), []byte("revoke")))
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"put"}, drain(t, n))
	p.Claim([]machine.Result{{ID: 1}}, 1, nil)
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"revoke"}, drain(t, n))
}

func TestAWriteWithAnUnknownOutcomeGivesItsTurnBack(t *testing.T) {
	for name, end := range map[string]func(p *Proposals, term uint64){
		"timeout":  func(p *Proposals, _ uint64) { p.Expire(1, wire.ErrTimeout, nil) },
		"snapshot": func(p *Proposals, _ uint64) { p.Lose(wire.ErrTimeout, nil) },
		"an etcd has lost the lead": func(p *Proposals, term uint64) {
			p.NewTerm(term+1, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, p, ann := leader(t), NewProposals(), turns.Who{Client: "ann"}
			require.NoError(t, p.submitInTurn(&Ticket{Deadline: 1}, heavy(1, ann), []byte("sent")))
			require.NoError(t, p.submitInTurn(&Ticket{Deadline: 9}, heavy(2, ann), []byte("next")))
			require.Empty(t, p.Propose(n, Route{Etcd: true}, nil))
			require.Equal(t, []string{"sent"}, drain(t, n))
			end(p, n.Term())
			require.Empty(t, p.Propose(n, Route{}, nil))
			require.Equal(t, []string{"next"}, drain(t, n))
		})
	}
}

func TestTheNumberOfWaitingWritesIsBounded(t *testing.T) {
	p, a, tickets := NewProposals(), heavy(0, turns.Who{}), make([]Ticket, MaxQueue/100+1)
	p.turns.Limit /= 100
	var err error
	for i := range tickets {
		require.NoError(t, err)
		a.ID++
		err = p.submitInTurn(&tickets[i], a, []byte("small"))
	}
	require.Equal(t, wire.OverloadWriteQueue, err)
}

func TestTheWindowAllowsForTheDistanceOfTheLeader(t *testing.T) {
	const far = 70 * time.Millisecond
	for trip, shrinks := range map[time.Duration]bool{0: true, far: false} {
		n, p := leader(t), NewProposals()
		before := p.turns.Window
		require.NoError(t, p.submitInTurn(&Ticket{}, heavy(1, turns.Who{}), []byte("put")))
		require.Empty(t, p.Propose(n, Route{Trip: trip}, nil))
		p.Claim([]machine.Result{{ID: 1}}, 1, nil)
		p.noteApplied(far, 1000, 1<<20) // the writes of other members
		require.Equal(t, shrinks, p.turns.Window < before, trip)
	}
}
