package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// nextElectionAfter lets the vote of a candidate take some time, and loses its requests for votes.
// It returns the time from the end of the write to the candidate's next election.
func nextElectionAfter(t *testing.T, write time.Duration) time.Duration {
	m := &member{t: t}
	m.start(1, voters(1, 2, 3))
	m.work()
	m.held = true
	require.NoError(t, m.node.Receive(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(),
		From: new(uint64(2)), To: new(uint64(1))}))
	var now time.Duration
	step := func() {
		m.work()
		now += tick
		m.node.Tick(now)
	}
	for now < write {
		step()
	}
	m.held = false
	m.work()
	for m.out = nil; len(m.out) == 0; step() {
		require.Less(t, now, time.Hour, "it begins no election")
	}
	require.Equal(t, raftpb.MsgPreVote, m.out[0].GetType())
	return now - write
}

func TestACandidateWaitsForVotersThatAreAsSlowAsItself(t *testing.T) {
	require.Greater(t, nextElectionAfter(t, 3*time.Second), 3*time.Second)
}

// The candidate may have the only complete log. Then nobody leads until it tries again.
func TestADiskThatHasHungDoesNotDelayTheNextElectionForAsLong(t *testing.T) {
	require.Less(t, nextElectionAfter(t, 2*time.Minute), 10*time.Second)
}
