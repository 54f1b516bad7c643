//go:build long

package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOneSnapshotIsEnoughUnderSteadyWrites(t *testing.T) {
	c := newLagging(t, false)
	c.connect()
	c.write()
	c.run(2 * catchUpSilence * time.Second)
	c.lead.node.SnapshotSent(3, true)
	c.cut[3] = true // the installation takes a while, too
	c.write()
	require.True(t, c.lead.node.CatchingUp())
	require.True(t, c.lead.node.FarBehind(3))
	require.NoError(t, c.behind.node.Receive(c.lead.snapshots[0]))
	c.connect()
	require.False(t, c.lead.node.FarBehind(3))
	require.Len(t, c.lead.snapshots, 1)
	require.Equal(t, c.lead.last, c.behind.last)
	c.run(catchUpGrace * time.Second)
	require.False(t, c.lead.node.CatchingUp())
}

func TestACatchUpDoesNotLastForEver(t *testing.T) {
	for name, end := range map[string]func(*Node){
		"failure":        func(n *Node) { n.SnapshotSent(3, false) },
		"silence":        func(n *Node) { n.SnapshotSent(3, true) },
		"another leader": func(n *Node) { n.Transfer(2) },
	} {
		c := newLagging(t, false)
		c.connect()
		c.cut[3] = true
		require.True(t, c.lead.node.CatchingUp(), name)
		end(c.lead.node)
		c.run((catchUpSilence + 1) * time.Second)
		require.False(t, c.lead.node.CatchingUp(), name)
	}
}
