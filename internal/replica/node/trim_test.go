package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// newSparing returns a cluster with a small database, whose members keep about 10 entries in
// memory. 300 entries are recent. Its third member is cut off.
func newSparing(t *testing.T) lagging {
	c := lagging{trio: newTrio(t)}
	for _, m := range c.m {
		m.node.cfg.KeepEntries, m.node.cfg.SpareBytes = 300, 1000
	}
	require.NoError(t, c.m[1].node.raw.Campaign())
	c.settle()
	c.lead, c.behind = c.leader(), c.m[3]
	c.cut[3] = true
	return c
}

func (c lagging) writeLarge(entries int) {
	one := cmds(strings.Repeat("x", 100))
	require.NoError(c.t, c.lead.node.Propose(slices.Repeat(one, entries)))
	c.settle()
}

// leave lets the leader find out that the third member is away.
func (c lagging) leave() {
	c.lead.node.Unreachable(3)
	c.run(2 * c.lead.node.electionTimeout())
	c.lead.node.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		require.Equal(c.t, id == 3, pr.State == tracker.StateProbe)
	})
}

func TestOnlyALeaderKeepsEntriesThatAMemberWaitsFor(t *testing.T) {
	c := newSparing(t)
	c.writeLarge(100)
	require.GreaterOrEqual(t, c.lead.node.keptBytes, 100*100)
	require.LessOrEqual(t, c.m[2].node.keptBytes, 1000)
	c.connect()
	require.Equal(t, c.lead.applied, c.behind.applied)
	require.Zero(t, c.lead.logReads)
	c.writeLarge(1)
	require.LessOrEqual(t, c.lead.node.keptBytes, 1000)
}

// A new leader learns how far a member is only when that has synced. From the disk, such a member
// would get one message for each sync.
func TestANewLeaderKeepsEntriesForAMemberWithASlowLog(t *testing.T) {
	c := newSparing(t)
	c.connect()
	c.behind.held = true
	c.lead.node.Transfer(2)
	c.settle()
	c.lead = c.m[2]
	c.writeLarge(100)
	c.run(3 * c.lead.node.electionTimeout())
	require.GreaterOrEqual(t, c.lead.node.keptBytes, 100*100)

	c.behind.held = false
	c.run(3 * tick)
	require.Equal(t, c.lead.applied, c.behind.applied)
	require.Zero(t, c.lead.logReads)
	require.LessOrEqual(t, c.lead.node.keptBytes, 1000)
}

// A member may not answer while it installs a snapshot.
func TestALeaderKeepsEntriesForASilentMemberThatGetsASnapshot(t *testing.T) {
	c := newSparing(t)
	c.leave()
	for range 7 {
		c.writeLarge(100)
	}
	c.connect()
	require.Len(t, c.lead.snapshots, 1)

	c.cut[3] = true
	c.run(2 * c.lead.node.electionTimeout())
	require.False(t, c.lead.node.Answers(3))
	c.writeLarge(100)
	require.GreaterOrEqual(t, c.lead.node.keptBytes, 100*100)
}

func TestRecentEntriesComeFromTheDisk(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		c := newSparing(t)
		c.leave()
		c.writeLarge(200)
		if newLeader {
			c.lead.node.Transfer(2)
			c.settle()
			c.lead = c.m[2]
		}
		n := c.lead.node
		require.LessOrEqual(t, n.keptBytes, 1000)
		require.Equal(t, n.applied, n.RecentBefore(n.applied), "the disk keeps them")
		c.connect()
		c.run(5 * tick)
		require.Empty(t, c.lead.snapshots)
		require.Positive(t, c.lead.logReads)
		require.Equal(t, c.lead.applied, c.behind.applied)
	}
}

func TestASmallDatabaseIsSentInsteadOfOlderEntries(t *testing.T) {
	c := newSparing(t)
	c.leave()
	for range 7 {
		c.writeLarge(100)
	}
	n := c.lead.node
	require.InDelta(t, 450, n.RecentBefore(n.applied), 150)
	c.connect()
	require.Len(t, c.lead.snapshots, 1)
	require.Zero(t, c.lead.logReads)
}

func TestAMemberWithoutOthersKeepsNoEntriesOnTheDisk(t *testing.T) {
	c := newSparing(t)
	c.leave()
	c.writeLarge(200)
	n := c.lead.node
	require.Positive(t, n.RecentBefore(n.applied))
	n.conf = &raftpb.ConfState{Voters: []uint64{1}}
	require.Zero(t, n.RecentBefore(n.applied))
}

func TestTheRecentEntriesOnTheDiskAreBounded(t *testing.T) {
	c := newSparing(t)
	c.leave()
	n := c.lead.node
	n.cfg.Memory = 32 * 5000 // for 50 entries
	for range 40 {
		c.writeLarge(5)
	}
	require.InDelta(t, 45, n.RecentBefore(n.applied), 6)
}
