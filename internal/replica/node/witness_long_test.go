//go:build long

package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOlderCopyElectsNobody(t *testing.T) {
	for _, remembers := range []bool{true, false} {
		c, leader, copied, stale := olderCopy(t)
		w := leader.node.Witness()
		if !remembers {
			w.Others = nil
		}
		copied.node.Hear(&w)
		require.Equal(t, remembers, copied.node.DataLoss() != nil)
		c.cut[uint64(leader.node.cfg.ID)] = true
		c.run(10 * time.Second)
		require.False(t, copied.node.Status().IsLeader || stale.node.Status().IsLeader)
		clear(c.cut)
		c.run(20 * time.Second)
		require.Equal(t, []string{"acknowledged"}, stale.applied)
	}
}
