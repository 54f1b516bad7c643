package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// lagging is a cluster whose leader has just begun to send a snapshot.
type lagging struct {
	*trio
	lead   *member
	behind uint64
}

func newLagging(t *testing.T) lagging {
	c := lagging{trio: newTrio(t)}
	c.m[1].node.cfg.KeepEntries = 10
	require.NoError(t, c.m[1].node.raw.Campaign())
	c.settle()
	c.lead, c.behind = c.leader(), 3
	c.cut[c.behind] = true
	c.write()
	c.cut[c.behind] = false
	c.run(3 * tick)
	require.Len(t, c.lead.snapshots, 1)
	return c
}

// write writes 100 entries, and returns how many the leader then keeps.
func (c lagging) write() int {
	require.NoError(c.t, c.lead.node.Propose(slices.Repeat(cmds("x"), 100)))
	c.settle()
	return int(c.lead.node.applied - c.lead.node.trimmed)
}

func TestOneSnapshotIsEnoughUnderSteadyWrites(t *testing.T) {
	c := newLagging(t)
	c.write()
	c.lead.node.SnapshotSent(cluster.ID(c.behind), true)
	c.cut[c.behind] = true // the installation takes a while, too
	c.write()
	c.cut[c.behind] = false
	require.NoError(t, c.m[c.behind].node.Receive(c.lead.snapshots[0]))
	c.run(3 * tick)
	require.Equal(t, 1, len(c.lead.snapshots))
	require.Equal(t, c.lead.last, c.m[c.behind].last)
	c.write()
	require.Equal(t, 10, c.write())
	require.Empty(t, c.lead.node.catchUps)
}

func TestEntriesForACatchUpAreNotKeptForEver(t *testing.T) {
	for name, end := range map[string]func(lagging){
		"failure": func(c lagging) { c.lead.node.SnapshotSent(cluster.ID(c.behind), false) },
		"silence": func(c lagging) {
			c.lead.node.SnapshotSent(cluster.ID(c.behind), true)
			c.lead.node.quorumContact.lastHeard[c.behind] -= 2 * time.Minute
		},
		"another leader": func(c lagging) {
			c.lead.node.Transfer(2)
			c.settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newLagging(t)
			require.GreaterOrEqual(t, c.write(), 100)
			c.cut[c.behind] = true
			end(c)
			require.Equal(t, 10, c.write())
		})
	}
}

func TestEntriesForACatchUpHaveABound(t *testing.T) {
	for state, bound := range map[int64]int{0: 128 << 20, 100 << 20: 228 << 20, 1 << 40: 1 << 30} {
		c := newLagging(t)
		c.lead.stateBytes = state
		c.lead.node.keptBytes += bound - 1<<20
		require.GreaterOrEqual(t, c.write(), 100)
		c.lead.node.keptBytes += 1 << 20
		require.LessOrEqual(t, c.write(), 10)
	}
}

func TestCatchUpEndsWhenOnlyBytesLimitTheLog(t *testing.T) {
	c := newLagging(t)
	c.lead.node.cfg.KeepEntries = 5000
	c.lead.node.SnapshotSent(cluster.ID(c.behind), true)
	require.NoError(t, c.m[c.behind].node.Receive(c.lead.snapshots[0]))
	c.run(3 * tick)
	c.write()
	require.Len(t, c.lead.node.catchUps, 1)
	c.lead.node.keptBytes += maxKeptBytes + 1<<20
	c.write()
	require.Empty(t, c.lead.node.catchUps)
}
