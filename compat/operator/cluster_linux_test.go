package operator

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
)

// cluster has three members and their clients.
type cluster struct {
	*process.Group
	*load
}

// newCluster starts three members of a program; "" means the one under test. prepare may change
// each member before that.
func newCluster(t *testing.T, program string, prepare func(*process.Member)) cluster {
	c := cluster{&process.Group{T: t}, &load{t: t}}
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name, "--strict-reconfig-check=false",
			"--heartbeat-interval", "50", "--election-timeout", "500")
		m.Program = program
		prepare(m)
		c.Members = append(c.Members, m)
		t.Cleanup(func() {
			if t.Failed() && m.Out != nil {
				out := m.Out.String()
				t.Logf("member %s %s:\n%s", m.Name, m.Program, out[max(0, len(out)-6000):])
			}
		})
	}
	c.Start()
	c.start(c.Members)
	return c
}

func released(t *testing.T, commit string) string {
	program, err := release.Build(commit)
	require.NoError(t, err)
	return program
}

func previousRelease(t *testing.T) string { return released(t, release.Previous) }

// launch starts a member as its unit file would. The program under test compares its data often.
func (c cluster) launch(m *process.Member, state string) {
	flags := []string{"--initial-cluster", c.Initial(), "--initial-cluster-state", state}
	if m.Program == "" {
		flags = append(flags, "--compact-hash-check-time", "1s")
	}
	m.Launch(flags...)
}

// awaitWhole waits until a member answers, and checks that it has all acknowledged writes.
func (c cluster) awaitWhole(m *process.Member) {
	c.t.Helper()
	until(c.t, "read of "+m.Name, func(ctx context.Context) error {
		m.Alive()
		return c.check(ctx, m)
	})
}

// replace removes a stopped member through another one, and adds it again with an empty directory.
func (c cluster) replace(m, through *process.Member) {
	c.t.Helper()
	admin := c.clients[through]
	until(c.t, "replacement of "+m.Name, func(ctx context.Context) error {
		list, err := admin.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, x := range list.Members {
			if !slices.Contains(x.PeerURLs, m.PeerURL()) {
				continue
			}
			if x.Name == "" {
				return nil // an earlier attempt has added it
			}
			if _, err := admin.MemberRemove(ctx, x.ID); err != nil {
				return err
			}
		}
		_, err = admin.MemberAdd(ctx, []string{m.PeerURL()})
		return err
	})
	for _, other := range c.Others(m) {
		c.awaitWhole(other) // it knows the new member then
	}
	require.NoError(c.t, os.RemoveAll(m.Dir))
	c.launch(m, "existing")
	c.awaitWhole(m)
}

// lead makes a member the leader.
func (c cluster) lead(m *process.Member) {
	c.t.Helper()
	until(c.t, "move of the leader", func(ctx context.Context) error {
		s, err := c.clients[m].Status(ctx, m.URL())
		if err != nil || s.Leader == s.Header.MemberId {
			return err
		}
		_, err = c.clients[c.Leader()].MoveLeader(ctx, s.Header.MemberId)
		return errors.Join(err, errors.New("another member leads"))
	})
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(t, err, "%q: %s", args, out)
	return string(out)
}
