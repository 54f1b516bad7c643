//go:build long

package virtual_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

func TestTheListOfMembersTellsOfALostQuorum(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		client := s.HTTP()
		defer client.CloseIdleConnections()
		gate := func() string {
			time.Sleep(20 * time.Second)
			response, err := client.Get(s.nth(0).PeerURL() + "/members")
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			return response.Header.Get("X-Cairn-Gate")
		}
		require.Empty(t, gate())
		s.ok(s.k.MemberAddAsLearner(s.ctx, []string{s.Add().PeerURL()}))
		s.nth(1).Crash()
		require.Empty(t, gate(), "a silent learner does not count")
		s.nth(2).Crash()
		require.Equal(t, "quorum", gate())
	})
}

func TestAClusterThatWaitsForItsPasswordAdmitsNobody(t *testing.T) {
	tell(t, virtual.Features{Autopilot: true, TLS: true}, func(t *testing.T, s *story) {
		file, usual := filepath.Join(t.TempDir(), "password"), s.Configure
		s.Configure = func(m *virtual.Member, cfg *config.Config) {
			usual(m, cfg)
			cfg.RootPasswordFile = file
		}
		for _, m := range s.Members {
			m.Crash()
		}
		emptied := s.nth(2)
		emptied.Wipe()
		for _, m := range s.Members[:3] {
			m.Start()
		}
		s.logged(emptied, "serves no clients, so nobody may join")
		require.NoError(t, os.WriteFile(file, []byte("secret"), 0o600))
		require.NoError(t, emptied.Await())
	})
}
