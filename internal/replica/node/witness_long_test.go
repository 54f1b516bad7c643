//go:build long

package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestOlderCopyElectsNobody(t *testing.T) {
	for _, remembers := range []bool{true, false} {
		c, leader, copied, stale := olderCopy(t)
		w := leader.node.Witness(history.Position{})
		if !remembers {
			w.Others = nil
		}
		copied.node.Hear(history.Position{}, &w)
		require.Equal(t, remembers, copied.node.Hearing().Refusal != nil)
		c.cut[uint64(leader.node.cfg.ID)] = true
		c.run(10 * time.Second)
		require.False(t, copied.node.Status().IsLeader || stale.node.Status().IsLeader)
		clear(c.cut)
		c.run(20 * time.Second)
		require.Equal(t, []string{"acknowledged"}, stale.applied)
	}
}
