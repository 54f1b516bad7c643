package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

// The applier can be a job ahead of its reports. If that job has revoked a lease, the deadlines
// still have it, and the round of its renewal must not end yet.
func TestARoundEndsOnlyWithTheReportOfItsEntry(t *testing.T) {
	p, ticket := NewProposals(), &Ticket{own: func(Answer) {}}
	require.NoError(t, p.Submit(ticket, 1, []byte("renewal"), 0))
	require.Empty(t, p.Claim([]machine.Result{{ID: 1}}, 7, nil))
	require.Empty(t, p.takeOwn(6))
	require.Len(t, p.takeOwn(7), 1)
	require.Empty(t, p.takeOwn(8))
}

func TestTheEndOfARoundLeavesTheOthersForAChangeOfTheLeader(t *testing.T) {
	r, ended, open := &Replica{}, &leaseRound{}, &leaseRound{requests: []*leaseRequest{{}}}
	r.leases.rounds = []*leaseRound{ended, open}
	r.endLeaseRound(ended, nil)
	r.dropLeaseRounds()
	require.Len(t, r.leases.queue, 1)
}
