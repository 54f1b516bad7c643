//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// Production loses power beside a clone of m1, and m3 boots first, with an empty disk.
func TestACloneDoesNotEndProduction(t *testing.T) {
	var forced, misled *virtual.Member
	var ofClone config.Config
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		c.ForceNewCluster = m == forced
		switch m {
		case forced:
			ofClone = *c
		case misled:
			c.Autopilot.Join = ofClone.InitialAdvertisePeerURLs
		}
	}), func(t *testing.T, s *story) {
		m1, m2, m3, clone := s.Members[0], s.Members[1], s.Members[2], s.Members[3]
		id := s.id(m1)
		clone.Wipe()
		clone.UseImage(m1.Image())
		s.put("production", "v")
		m1.Crash()
		m2.Crash()
		m3.Wipe()
		forced = clone
		s.start(clone)
		s.ok(s.at(clone).MemberUpdate(s.ctx, id, []string{clone.PeerURL()}))
		require.NoError(t, clone.Stop())
		s.start(clone)

		m3.Start()
		time.Sleep(15 * time.Second)
		require.False(t, m3.Serves(), "the empty machine has joined the clone")
		s.logged(m3, "--join "+clone.PeerURL())

		m3.Crash()
		misled = m3
		s.start(m3)
		m2.Start()
		time.Sleep(10 * time.Second)
		ended, why := m2.Ended()
		require.False(t, ended, "%v", why)

		s.start(m1)
		require.NoError(t, m2.Await())
		time.Sleep(15 * time.Second)
		require.Len(t, s.get(s.at(m2), "production").Kvs, 1)
		require.Contains(t, s.survey(m2)[0].Report.SecondClusters, m3.PeerURL())
	})
}
