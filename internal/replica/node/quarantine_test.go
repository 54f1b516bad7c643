package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func (m *member) quarantine() {
	m.node.SetQuarantined(true)
	m.node.SetStalled(true)
}

func TestAQuarantinedMemberLeadsUntilAQuorumHasItsLog(t *testing.T) {
	c := newLagging(t, false)
	odd := c.m[2]
	odd.quarantine()
	c.cut[1], c.cut[3] = true, false
	for range 100 {
		c.run(tick)
		c.settle()
		require.False(t, odd.node.Status().IsLeader && odd.last > c.lead.last,
			"it has applied an entry of its term")
	}
	require.True(t, c.behind.node.Status().IsLeader)
	require.Len(t, c.behind.applied, 100)
	require.Empty(t, odd.snapshots)
}

func TestAQuarantinedLeaderSendsNoSnapshotAndAcceptsNoProposal(t *testing.T) {
	c := newLagging(t, false)
	odd := c.m[2]
	odd.quarantine()
	odd.entries = odd.entries[50:]
	c.cut[1], c.cut[3] = true, false
	c.run(10 * time.Second)
	require.True(t, odd.node.Status().IsLeader)
	require.Empty(t, odd.snapshots)
	require.ErrorIs(t, odd.node.Propose(cmds("own")), raft.ErrProposalDropped)
	require.ErrorIs(t, odd.node.Receive(c.behind.node.proposal(odd.entries[:1])),
		raft.ErrProposalDropped)
	c.cut[1] = false
	c.run(5 * time.Second)
	require.Same(t, c.lead, c.leader())
}

func TestAQuarantinedMemberLetsTheOthersStandFirst(t *testing.T) {
	for range 20 { // raft chooses its timeouts at random
		c := newTrio(t)
		require.NoError(t, c.m[1].node.raw.Campaign())
		c.run(time.Second)
		c.m[2].quarantine()
		c.cut[1] = true
		c.run(10 * time.Second)
		require.True(t, c.m[3].node.Status().IsLeader)
		require.NotContains(t, c.m[2].leaders, cluster.ID(2))
	}
}

func TestAQuarantinedMemberWaitsAgainAfterItHasPassedItsLogOn(t *testing.T) {
	c := newLagging(t, false)
	odd := c.m[2]
	odd.quarantine()
	c.cut[1], c.cut[3] = true, true
	c.run(10 * time.Second)

	exchangeUntil := func(state raft.StateType) {
		for round := 0; odd.node.role != state; round++ {
			require.Less(t, round, 1000, "it does not reach %v", state)
			for _, m := range []*member{c.behind, odd} {
				m.work()
				for _, msg := range m.out {
					if msg.GetTo() != 1 {
						_ = c.m[msg.GetTo()].node.Receive(msg)
					}
				}
				m.out = nil
			}
		}
	}
	require.NoError(t, odd.node.raw.Campaign())
	exchangeUntil(raft.StateLeader)

	// The follower answers late. That silence must not shorten the turn of the others.
	for range odd.node.cfg.ElectionTicks / 2 {
		odd.node.Tick(c.now)
		c.now += tick
	}
	exchangeUntil(raft.StateFollower)
	for range othersStandWithin * odd.node.cfg.ElectionTicks {
		require.True(t, odd.node.mustNotLead())
		c.run(tick)
	}
	require.False(t, odd.node.mustNotLead())
}
