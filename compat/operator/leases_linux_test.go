package operator

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// longTTL is so long that its lease gets no checkpoint between two renewals of a test.
const longTTL = 3600

func (c cluster) timeLeft(m *process.Member, id client.LeaseID, atMost int64) (seconds int64) {
	c.t.Helper()
	until(c.t, "the time of the lease", func(ctx context.Context) error {
		r, err := c.clients[m].TimeToLive(ctx, id)
		if err != nil {
			return err
		}
		if seconds = r.TTL; seconds > atMost {
			return errors.New("too little has passed")
		}
		return nil
	})
	return seconds
}

func (c cluster) renew(m *process.Member, id client.LeaseID) {
	c.t.Helper()
	until(c.t, "a renewal", func(ctx context.Context) error {
		_, err := c.clients[m].KeepAliveOnce(ctx, id)
		return err
	})
}

// handOver renews a lease on one leader, and checks that the next leader counts from that renewal.
func (c cluster) handOver(id client.LeaseID, from, to *process.Member) {
	c.t.Helper()
	c.lead(from)
	c.renew(from, id) // the first renewal of a term is always in the log
	c.timeLeft(from, id, longTTL-5)
	asked := time.Now()
	c.renew(from, id)
	c.lead(to)
	process.RequireTTL(c.t, longTTL, asked, c.timeLeft(to, id, longTTL))
}

// entriesOf returns how many entries the log gets during some renewals.
func (c cluster) entriesOf(renewals int, id client.LeaseID) int {
	m := c.Leader()
	index := func() int {
		s, err := c.clients[m].Status(testtime.Context(c.t), m.URL())
		require.NoError(c.t, err)
		return int(s.RaftIndex)
	}
	before := index()
	for range renewals {
		c.renew(m, id)
	}
	return index() - before
}

// A cluster below level 4 counts from the last renewal in the log.
func TestRenewalsAreLoggedUntilTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	c := newCluster(t, released(t, level3Release), func(*process.Member) {})
	c.Stop() // the writers, because they would make entries
	a, b := c.Members[0], c.Members[1]
	lease, err := c.clients[a].Grant(testtime.Context(t), longTTL)
	require.NoError(t, err)
	const renewals = 50

	c.upgradeAtOnce()
	require.GreaterOrEqual(t, c.entriesOf(renewals, lease.ID), renewals)

	betweenElections(t, 0, "upgrade", "finish", "--endpoints", a.URL())
	require.Less(t, c.entriesOf(renewals, lease.ID), renewals/2)
	c.handOver(lease.ID, a, b)
}
