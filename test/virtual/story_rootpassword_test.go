//go:build long

package virtual_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/test/virtual"
)

func (s *story) hasAuth() bool {
	status, err := s.at(s.nth(0)).AuthStatus(s.ctx)
	require.NoError(s.t, err)
	return status.Enabled
}

func TestBitnamisPasswordClosesANewCluster(t *testing.T) {
	for _, f := range []virtual.Features{
		{Voters: 1}, {Autopilot: true, TLS: true}, {Voters: 5, Distance: 50 * time.Millisecond},
	} {
		f.Configure = func(_ *virtual.Member, cfg *config.Config) { withBitnamisPassword(cfg) }
		tell(t, f, func(t *testing.T, s *story) { require.True(t, s.hasAuth()) })
	}
}

func TestWhichClusterALatePasswordCloses(t *testing.T) {
	ownPassword := func(cfg *config.Config) { cfg.RootPassword = virtual.Password }
	forced := func(cfg *config.Config) {
		withBitnamisPassword(cfg)
		cfg.ForceNewCluster = true
	}
	stopOthers := func(s *story) {
		s.nth(1).Crash()
		s.nth(2).Crash()
	}
	grantLease := func(s *story) { s.ok(s.k.Grant(s.ctx, 600)) }
	addRole := func(s *story) { s.ok(s.k.RoleAdd(s.ctx, "app")) }
	addRoot := func(s *story) {
		s.ok(s.k.UserAdd(s.ctx, "root", virtual.Password))
		s.ok(s.k.UserGrantRole(s.ctx, "root", "root"))
	}
	addBoth := func(s *story) {
		addRole(s)
		addRoot(s)
	}
	addAndDeleteUser := func(s *story) {
		addRoot(s)
		s.ok(s.k.UserAdd(s.ctx, "app", virtual.Password))
		s.ok(s.k.UserDelete(s.ctx, "app"))
	}
	addMember := func(s *story) { s.ok(s.k.MemberAddAsLearner(s.ctx, []string{s.Add().PeerURL()})) }

	for name, c := range map[string]struct {
		before  func(*story)
		options func(*config.Config)
		closed  bool
	}{
		"an interrupted start":       {addRoot, withBitnamisPassword, true},
		"a forced start":             {stopOthers, forced, true},
		"a lease":                    {grantLease, withBitnamisPassword, false},
		"a role":                     {addRole, withBitnamisPassword, false},
		"a new member":               {addMember, withBitnamisPassword, false},
		"a role, and our variable":   {addRole, ownPassword, true},
		"users that 0.7.0 left open": {addBoth, ownPassword, false},
		"root and a deleted user":    {addAndDeleteUser, ownPassword, false},
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, virtual.Features{}, func(t *testing.T, s *story) {
				time.Sleep(10 * time.Second) // a new member needs stable connections
				c.before(s)
				s.Configure = withOptions(c.options).Configure
				require.NoError(t, s.nth(0).Stop())
				s.nth(0).Start()
				require.NoError(t, s.nth(0).Await())
				require.Equal(t, c.closed, s.hasAuth())
			})
		})
	}
}

func TestANewMemberThatRestartsWithAnEmptyLogClosesNoCluster(t *testing.T) {
	tell(t, virtual.Features{Distance: 50 * time.Millisecond}, func(t *testing.T, s *story) {
		time.Sleep(10 * time.Second) // a new member needs stable connections
		s.ok(s.k.UserAdd(s.ctx, "root", "old"))
		s.ok(s.k.UserGrantRole(s.ctx, "root", "root"))
		s.ok(s.k.UserAdd(s.ctx, "app", virtual.Password))
		s.ok(s.k.UserDelete(s.ctx, "app"))
		added := s.Add()
		s.ok(s.k.MemberAdd(s.ctx, []string{added.PeerURL()}))
		time.Sleep(time.Second)

		s.Configure = func(_ *virtual.Member, cfg *config.Config) { cfg.RootPassword = "new" }
		added.Start()
		dir := added.Dir()
		require.Eventually(t, func() bool { // the leader's first message takes longer
			hasLog, err := wal.Exists(dir.FS, filepath.Join(dir.Path, "member", "wal"))
			return hasLog && err == nil
		}, time.Minute, time.Millisecond)
		added.Crash()

		s.start(added)
		require.False(t, s.hasAuth())
	})
}
