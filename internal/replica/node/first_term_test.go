package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheFirstLeaderSkipsTerms(t *testing.T) {
	const firstTerm = 1000
	for first, skips := range map[uint64]bool{1: false, 2: true} {
		c := newTrio(t)
		c.m[2].node.cfg.FirstTerm = firstTerm
		require.NoError(t, c.m[first].node.raw.Campaign())
		c.run(time.Second)
		c.leader().node.Transfer(2)
		c.run(time.Second)
		require.Same(t, c.m[2], c.leader())
		require.Equal(t, skips, c.leader().node.Term() > firstTerm)
	}
}
