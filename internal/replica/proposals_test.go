package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// leader returns the only voter of a cluster, which leads.
func leader(t *testing.T) *node.Node {
	t.Helper()
	n, err := node.New(node.Config{ID: 1,
		HardState: &raftpb.HardState{Term: new(uint64(3)), Vote: new(uint64(0)),
			Commit: new(uint64(0))},
		ConfState: &raftpb.ConfState{Voters: []uint64{1}},
		Settings:  node.Settings{Tick: 100 * time.Millisecond, ElectionTicks: 10}})
	require.NoError(t, err)
	drain(t, n)
	require.True(t, n.Status().IsLeader)
	return n
}

// drain carries out the work of a node and returns the data of the entries that it has appended.
func drain(t *testing.T, n *node.Node) (entries []string) {
	t.Helper()
	for range 4 {
		var out node.Output
		n.Drain(0, &out)
		if out.Append != nil {
			for _, e := range out.Append.Entries {
				entries = append(entries, string(e.GetData()))
			}
			require.NoError(t, n.Appended(out.Append))
		}
		if out.Apply != nil {
			require.NoError(t, n.Applied(out.Apply, nil))
		}
	}
	return entries
}

// Only a write that was never proposed may be dropped: its client is told to retry.
func TestTurnsAcrossAnElection(t *testing.T) {
	n, p := leader(t), NewProposals()
	var tickets []*Ticket
	for i, command := range []string{"sent", "gone", "waits", "late"} {
		x := &Ticket{Deadline: time.Duration(9 - i), Gone: func() bool { return i < 2 }}
		a := &Attempt{ID: uint64(i + 1), Request: machine.Request{Work: 1 << 30}}
		require.NoError(t, p.submitInTurn(x, a, []byte(command)))
		tickets = append(tickets, x)
	}
	require.NoError(t, p.Submit(nil, 9, []byte("renewal"), 0))
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"sent", "renewal"}, drain(t, n))

	require.Len(t, p.Expire(6, wire.ErrTimeout, nil), 1)
	require.True(t, tickets[3].unsent())
	require.Empty(t, p.NewTerm(n.Term()+1, nil))
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"sent"}, drain(t, n), "it keeps its turn")

	require.Len(t, p.Claim([]machine.Result{{ID: 1}}, 1, nil), 1)
	require.Equal(t, []Answer{{Ticket: tickets[1], Err: wire.ErrTimeoutUnsent}},
		p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"waits"}, drain(t, n))
	require.Zero(t, p.Turns(0).Waiting)
}

func TestWhatIsProposedAgain(t *testing.T) {
	n := leader(t)
	term := n.Term()
	p := NewProposals()
	plain := &Ticket{Deadline: 9}
	bound := &Ticket{Deadline: 9}
	late := &Ticket{Deadline: 5}
	passed := &Ticket{Deadline: 9}
	require.NoError(t, p.Submit(plain, 1, []byte("plain"), 0))
	require.NoError(t, p.Submit(bound, 2, []byte("bound"), term))
	require.NoError(t, p.Submit(late, 3, []byte("late"), 0))
	require.NoError(t, p.Submit(nil, 4, []byte("of an earlier term"), term-1))
	require.NoError(t, p.Submit(passed, 5, []byte("passed"), term-1))

	expired := p.Expire(5, wire.ErrTimeout, nil)
	require.Equal(t, []Answer{{Ticket: late, Err: wire.ErrTimeout}}, expired)
	answers := p.Propose(n, Route{}, nil)
	require.Equal(t, []Answer{{Ticket: passed, Err: ErrTermOver}}, answers)
	require.Equal(t, []string{"plain", "bound"}, drain(t, n))

	require.Empty(t, p.NewTerm(term, nil), "the term that they were proposed in")
	require.Equal(t, []Answer{{Ticket: bound, Err: ErrTermOver}}, p.NewTerm(term+1, nil))
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.Equal(t, []string{"plain"}, drain(t, n))
	require.Equal(t, 1, p.Stats().Again)

	results := []machine.Result{{ID: 1}, {ID: 2}, {ID: 7}}
	require.Equal(t, []Answer{{Ticket: plain, Result: &results[0]}}, p.Claim(results, 1, nil))
	require.Zero(t, p.Waiting())
}

// An etcd may pass a write on to the next leader, so the write is not proposed again until no etcd
// runs any more.
func TestProposalsThatAnEtcdMayPassOn(t *testing.T) {
	p := NewProposals()
	var tickets []*Ticket
	for id := range uint64(3) {
		x := &Ticket{Deadline: time.Duration(10 * (id + 1))}
		require.NoError(t, p.Submit(x, id, nil, 0))
		x.term, x.once = 1, true
		tickets = append(tickets, x)
	}
	p.queue = nil // an etcd has them
	require.Empty(t, p.NewTerm(2, nil))
	require.Empty(t, p.queue)
	results := []machine.Result{{ID: 0}}
	require.Equal(t, []Answer{{Ticket: tickets[0], Result: &results[0]}}, p.Claim(results, 1, nil),
		"it was passed on")
	require.Equal(t, []Answer{{Ticket: tickets[1], Err: wire.ErrTimeout}},
		p.Expire(20, wire.ErrTimeout, nil))
	p.NoEtcd(1)
	require.Empty(t, p.queue, "the term in which it was proposed may go on")
	p.NoEtcd(2)
	require.Equal(t, []queued{{ticket: tickets[2]}}, p.queue)
	p.NoEtcd(2)
	require.Len(t, p.queue, 1)
}

// The applier may claim results from behind a new database before the loop has heard of that
// database. It may hold the effects of earlier proposals, so these are not proposed again.
func TestOvertakenProposalWaitsForTheLoop(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		n, p := leader(t), NewProposals()
		for id := range uint64(2) {
			require.NoError(t, p.Submit(&Ticket{}, id, nil, 0))
			require.Empty(t, p.Propose(n, Route{Numbered: true}, nil))
		}
		require.Len(t, p.Claim([]machine.Result{{ID: 1}}, 20, nil), 1)
		require.EqualValues(t, 1, p.repeatOvertaken(10, n.Term()))
		require.Empty(t, p.queue)
		if replaced {
			require.Len(t, p.Lose(wire.ErrTimeout, nil), 1)
		}
		require.Zero(t, p.repeatOvertaken(20, n.Term()))
		require.Equal(t, replaced, len(p.queue) == 0)
	}
}

func TestFollowerCutsLargeProposals(t *testing.T) {
	n, err := node.New(node.Config{ID: 1, ConfState: &raftpb.ConfState{Voters: []uint64{1, 2}},
		Settings: node.Settings{Tick: 100 * time.Millisecond, ElectionTicks: 10}})
	require.NoError(t, err)
	require.NoError(t, n.Receive(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(),
		From: new(uint64(2)), Term: new(uint64(1))}))
	p, tickets := NewProposals(), make([]Ticket, 5)
	for i := range tickets {
		require.NoError(t, p.Submit(&tickets[i], uint64(i), make([]byte, proposalBytes/2), 0))
	}
	require.Empty(t, p.Propose(n, Route{Numbered: true}, nil))
	var out node.Output
	n.Drain(0, &out)
	var sent []uint64 // the number of each command's proposal
	for _, m := range out.Send {
		sent = append(sent, slices.Repeat([]uint64{m.GetIndex()}, len(m.Entries))...)
	}
	require.Equal(t, []uint64{1, 1, 2, 2, 3}, sent)
	for i := range tickets {
		require.Equal(t, sent[i], tickets[i].number)
	}
}

func TestClosedProposals(t *testing.T) {
	p, closed := NewProposals(), errors.New("closed")
	a, b := &Ticket{}, &Ticket{}
	require.NoError(t, p.Submit(a, 1, []byte("a"), 0))
	require.NoError(t, p.SubmitChange(b, &raftpb.ConfChange{Id: new(uint64(2))}, 0))
	require.Equal(t, []Answer{{Ticket: a, Err: closed}, {Ticket: b, Err: closed}},
		p.Close(closed, nil))
	require.Equal(t, closed, p.Submit(a, 3, nil, 0))
	require.Equal(t, closed, p.SubmitChange(b, &raftpb.ConfChange{}, 0))
	require.Empty(t, p.Propose(leader(t), Route{}, nil))
}

func TestProposalsAreBounded(t *testing.T) {
	p := NewProposals()
	big := make([]byte, MaxQueueBytes/2+1)
	require.NoError(t, p.Submit(nil, 1, big, 0))
	require.Equal(t, wire.OverloadProposals, p.Submit(nil, 2, big, 0))
	p = NewProposals()
	for i := range uint64(MaxQueue) {
		require.NoError(t, p.Submit(nil, i, nil, 0))
	}
	require.Equal(t, wire.OverloadProposals, p.Submit(nil, MaxQueue, nil, 0))
}

// A member without a quorum proposes nothing, so only the end of a wait can free a command.
func TestACommandLeavesTheQueueWithItsCaller(t *testing.T) {
	p := NewProposals()
	require.NoError(t, p.Submit(&Ticket{Deadline: 5}, 1, []byte("given up"), 0))
	require.NoError(t, p.Submit(&Ticket{Deadline: 9}, 2, []byte("waits"), 0))
	require.Len(t, p.Expire(5, wire.ErrTimeout, nil), 1)
	require.Len(t, p.queue, 1)
	require.Equal(t, len("waits"), p.bytes)
}
