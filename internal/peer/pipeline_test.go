package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Without a stream, a numbered proposal waits for the one before, but not until that one times out.
func TestNumberedProposalsTakeTurns(t *testing.T) {
	synctest.Test(t, testNumberedProposalsTakeTurns)
}

func testNumberedProposalsTakeTurns(t *testing.T) {
	arrived, hung := make(chan uint64, 4), make(chan struct{})
	defer close(hung)
	a := newMemoryMember(t, 1, nil)
	b := newMemoryMember(t, 2, func(m *raftpb.Message) {
		if arrived <- m.GetIndex(); m.GetIndex() == 1 {
			<-hung
		}
	})
	a.t.SetPeers([]cluster.Member{a.self(), b.self()}) // b does not know a, so it opens no stream
	propose := func(number uint64) {
		a.t.Send([]*raftpb.Message{{Type: raftpb.MsgProp.Enum(), From: new(uint64(1)),
			To: new(uint64(2)), Index: &number}})
	}
	began := time.Now()
	propose(1)
	require.EqualValues(t, 1, <-arrived)
	propose(2)
	propose(3)
	require.EqualValues(t, 2, <-arrived)
	require.GreaterOrEqual(t, time.Since(began), proposalTurn)
	require.Less(t, time.Since(began), defaultTimeout)
	require.EqualValues(t, 3, <-arrived)
}
