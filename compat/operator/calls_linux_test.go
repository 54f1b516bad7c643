package operator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The stream of calls does not wait for "upgrade finish", because nothing of it is stored.
func TestLeasesAreRenewedAtEachStepOfAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	previous := previousRelease(t)
	c := newCluster(t, previous, func(*process.Member) {})
	lease, err := c.clients[c.Members[0]].Grant(testtime.Context(t), longTTL)
	require.NoError(t, err)
	for _, program := range []string{"", previous} {
		for i, m := range c.Members {
			m.Stop()
			m.Program = program
			c.launch(m, "new")
			c.awaitWhole(m)
			for _, leader := range []*process.Member{m, c.Members[(i+1)%len(c.Members)]} {
				c.lead(leader)
				for _, through := range c.Members {
					c.renew(through, lease.ID)
				}
			}
		}
	}
	c.finish(c.Group)
}
