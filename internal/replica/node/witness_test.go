package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// olderCopy returns a cluster in which the leader and a follower have acknowledged a write that the
// stale member lacks. Then the follower got its disk from before the write back.
func olderCopy(t *testing.T) (c *trio, leader, copied, stale *member) {
	c = newTrio(t)
	c.run(10 * time.Second)
	c.leader().node.GiveUp() // no leader of a real cluster has term 1
	c.run(10 * time.Second)
	leader = c.leader()
	id := uint64(leader.node.cfg.ID)%3 + 1
	m := c.m[id]
	copied = &member{t: t, hard: m.hard, entries: slices.Clone(m.entries), last: m.last}
	c.cut[id%3+1] = true
	require.NoError(t, leader.node.Propose(cmds("acknowledged")))
	c.run(tick)
	require.Equal(t, []string{"acknowledged"}, leader.applied)
	clear(c.cut)
	copied.start(cluster.ID(id), voters(1, 2, 3))
	c.m[id] = copied
	return c, leader, copied, c.m[id%3+1]
}

func TestHeartbeatBeyondTheLogIsDataLoss(t *testing.T) {
	c, leader, copied, stale := olderCopy(t)
	c.run(time.Second)
	require.ErrorContains(t, copied.node.Hearing().Refusal, "has an older copy")
	require.Nil(t, stale.node.Hearing().Refusal)
	require.Same(t, leader, c.leader())
}

// A crash loses what the disk has not synced. No witness may know of that.
func TestCrashIsNoDataLoss(t *testing.T) {
	for id := uint64(1); id <= 3; id++ {
		c := newTrio(t)
		hear := func() {
			for _, from := range c.m {
				for _, to := range c.m {
					to.node.Hear(history.Position{}, new(from.node.Witness(history.Position{})))
					require.Nil(t, to.node.Hearing().Refusal)
				}
			}
		}
		c.run(10 * time.Second)
		m := c.m[id]
		m.held = true
		require.NoError(t, c.leader().node.Propose(cmds("a")))
		c.run(time.Second)
		hear()
		c.leader().node.GiveUp()
		c.run(5 * time.Second)
		hear()
		m.held, m.waiting = false, nil
		m.start(cluster.ID(id), voters(1, 2, 3))
		hear()
	}
}
