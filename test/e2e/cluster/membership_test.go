//go:build e2e

package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

func TestMembersComeAndGo(t *testing.T) {
	t.Parallel()
	began := time.Now()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	_, err := c.Put(within(t, patience), "k", "v")
	require.NoError(t, err)
	d := process.NewMember(t, "d")
	// M-16: the same rule holds for both APIs. The URL is in use, so this adds no member.
	require.Eventually(t, func() bool {
		_, err = c.MemberAdd(within(t, patience), []string{g.Members[0].PeerURL()})
		return !errors.Is(err, rpctypes.ErrUnhealthy)
	}, patience, 200*time.Millisecond)
	require.ErrorIs(t, err, rpctypes.ErrPeerURLExist)
	require.Greater(t, time.Since(began), 5*time.Second, "members must be connected for so long")
	require.Eventually(t, func() bool {
		_, err = c.MemberAddAsLearner(within(t, patience), []string{d.PeerURL()})
		return err == nil
	}, patience, 200*time.Millisecond)
	// Each call may go to another member. Each member measures by itself how long the others have
	// been connected.
	refused := func(want error, add func() error) {
		t.Helper()
		var err error
		require.Eventually(t, func() bool {
			err = add()
			return !errors.Is(err, rpctypes.ErrUnhealthy)
		}, patience, 200*time.Millisecond)
		require.ErrorIs(t, err, want)
	}
	refused(rpctypes.ErrTooManyLearners, func() error {
		_, err := c.MemberAddAsLearner(within(t, patience), []string{"http://127.0.0.1:1"})
		return err
	})
	refused(rpctypes.ErrPeerURLExist, func() error {
		_, err := c.MemberAdd(within(t, patience), []string{"http://127.0.0.1:1", d.PeerURL()})
		return err
	})
	list, err := c.MemberList(within(t, patience))
	require.NoError(t, err)
	require.Len(t, list.Members, 4)
	var id uint64
	for _, m := range list.Members {
		if m.IsLearner {
			id = m.ID
		}
	}
	_, err = c.MemberPromote(within(t, patience), id)
	require.ErrorIs(t, err, rpctypes.ErrMemberLearnerNotReady)
	d.Start("--initial-cluster-state", "existing", "--initial-cluster", g.Initial(d))
	own := g.Connect(d)
	r, err := own.Get(within(t, patience), "k", clientv3.WithSerializable())
	require.NoError(t, err)
	require.Len(t, r.Kvs, 1)
	_, err = own.Put(within(t, patience), "k", "w")
	require.ErrorContains(t, err, "rpc not supported for learner")
	for _, m := range g.Followers()[:1] { // a follower forwards the request to the leader
		_, err = g.Connect(m).MemberPromote(within(t, patience), id)
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { // the member applies its promotion a moment later
		_, err = own.Put(within(t, patience), "k", "w")
		return err == nil
	}, patience, 20*time.Millisecond, "%v", err)
	g.Members = append(g.Members, d)
	g.Agree()

	_, err = c.MemberPromote(within(t, patience), id)
	require.ErrorIs(t, err, rpctypes.ErrMemberNotLearner)
	_, err = c.MemberPromote(within(t, patience), 77)
	require.ErrorIs(t, err, rpctypes.ErrMemberNotFound)
	_, err = c.MemberRemove(within(t, patience), 77)
	require.ErrorIs(t, err, rpctypes.ErrMemberNotFound)
	_, err = c.MemberUpdate(within(t, patience), id, []string{"nonsense"})
	require.Error(t, err)

	// The leader is removed. It hands over its leadership first, so that clients need not wait for
	// an election.
	lead := g.Leader()
	s := g.Status(lead)
	require.Eventually(t, func() bool {
		_, err = g.Connect(g.Others(lead)[0]).MemberRemove(within(t, patience), s.Header.MemberId)
		if err != nil {
			t.Logf("the leader cannot be removed: %v", err)
		}
		return err == nil || errors.Is(err, rpctypes.ErrMemberNotFound)
	}, 2*patience, 200*time.Millisecond)
	lead.AwaitEnd()
	require.Equal(t, 0, lead.Cmd.ProcessState.ExitCode(), lead.Out)
	for i, m := range g.Members {
		if m == lead {
			g.Members = append(g.Members[:i:i], g.Members[i+1:]...)
		}
	}
	_, err = g.Connect().Put(within(t, patience), "k", "x")
	require.NoError(t, err)
	g.Agree()
	lead.Launch()
	lead.AwaitEnd()
	require.Contains(t, lead.Out.String(), "the member has been permanently removed from the cluster")
}

// A learner that was added with automatic promotion becomes a voter without another command.
func TestCandidateIsPromotedOnceItHasCaughtUp(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 1)
	c := g.Connect()
	for range 50 {
		_, err := c.Put(within(t, patience), "k", "v")
		require.NoError(t, err)
	}
	b := process.NewMember(t, "b")
	ctx := metadata.AppendToOutgoingContext(within(t, patience), "cairn-auto-promote", "true")
	_, err := c.MemberAddAsLearner(ctx, []string{b.PeerURL()})
	require.NoError(t, err)
	b.Start("--initial-cluster-state", "existing", "--initial-cluster", g.Initial(b))
	g.Members = append(g.Members, b)
	require.Eventually(t, func() bool {
		s := g.Status(b)
		return s != nil && !s.IsLearner
	}, patience, 50*time.Millisecond)
	_, err = g.Connect(b).Put(within(t, patience), "k", "w")
	require.NoError(t, err)
	g.Agree()
}

func TestLeadershipMoves(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	g.UseLongTimeouts()
	lead, to := g.Leader(), g.Followers()[1]
	id := g.Status(to).Header.MemberId
	_, err := g.Connect(to).MoveLeader(within(t, patience), id)
	require.ErrorIs(t, err, rpctypes.ErrNotLeader)
	_, err = g.Connect(lead).MoveLeader(within(t, patience), 77)
	require.ErrorIs(t, err, rpctypes.ErrBadLeaderTransferee)
	_, err = g.Connect(lead).MoveLeader(within(t, patience), id)
	require.NoError(t, err)
	require.Equal(t, to, g.Leader())

	// The web console asks a follower, also for another follower.
	ctx := metadata.AppendToOutgoingContext(within(t, patience), "cairn-forward", "true")
	followers := g.Followers()
	_, err = g.Connect(followers[0]).MoveLeader(ctx, g.Status(followers[1]).Header.MemberId)
	require.NoError(t, err)
	require.Equal(t, followers[1], g.Leader())
}

// One surviving member starts a new cluster with all acknowledged writes, and other members join
// it.
func TestOneSurvivorStartsANewCluster(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	for i := range 100 {
		_, err := c.Put(within(t, patience), fmt.Sprint("k", i), "v")
		require.NoError(t, err)
	}
	g.Agree()
	old := g.Status(g.Members[0])
	for _, m := range g.Members {
		m.Kill()
	}
	left := g.Members[0]
	left.Start("--force-new-cluster")
	g.Members = g.Members[:1]
	s := g.Status(left)
	require.Equal(t, old.Header.ClusterId, s.Header.ClusterId)
	r, err := g.Connect().Get(within(t, patience), "k", clientv3.WithPrefix(),
		clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, 100, r.Count)
	list, err := g.Connect().MemberList(within(t, patience))
	require.NoError(t, err)
	require.Len(t, list.Members, 1)
	left.Stop()
	left.Start()
	b := process.NewMember(t, "b2")
	_, err = g.Connect().MemberAdd(within(t, patience), []string{b.PeerURL()})
	require.NoError(t, err)
	b.Start("--initial-cluster-state", "existing", "--initial-cluster", g.Initial(b))
	g.Members = append(g.Members, b)
	g.Agree()
}

// A member that cannot start says which option to change.
func TestMembersThatCannotStart(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 1)
	running := g.Members[0]
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--initial-cluster", "x=http://127.0.0.1:1"}, `couldn't find local name "m" in the initial cluster configuration`},
		{[]string{"--initial-cluster", "m=http://127.0.0.1:1"}, "missing from --initial-advertise-peer-urls"},
		{[]string{"--initial-cluster", "m=PEER,b=PEER"}, "has duplicate url"},
		{[]string{"--initial-cluster", "m=PEER,b"}, "is not name=url"},
		{[]string{"--initial-cluster", "m=PEER,b=http://127.0.0.1:1/x"}, "must not contain a path"},
		{[]string{"--initial-cluster", "m=PEER,a=" + running.PeerURL(), "--initial-cluster-state",
			"existing"}, "member count is unequal"},
		{[]string{"--initial-cluster", "m=PEER,b=http://127.0.0.1:1", "--initial-cluster-state", "existing"},
			"cannot fetch cluster info from peer urls"},
		{[]string{"--initial-cluster", "m=PEER", "--initial-cluster-state", "existing"},
			"names no other member to ask"},
		{[]string{"--initial-cluster", "m=PEER", "--initial-cluster-state", "old"},
			`unexpected clusterState "old"`},
	} {
		m := process.NewMember(t, "m")
		for i := range c.args {
			c.args[i] = strings.ReplaceAll(c.args[i], "PEER", m.PeerURL())
		}
		m.Launch(c.args...)
		m.AwaitEnd()
		require.NotZero(t, m.Cmd.ProcessState.ExitCode(), c.args)
		require.Contains(t, m.Out.String(), c.want)
		require.NoDirExists(t, m.Dir, c.args)
	}
	// A member that has lost its data must not start again with its old ID, because it may have
	// voted.
	g3 := process.NewGroup(t, 3)
	lost := g3.Members[2]
	lost.Kill()
	require.NoError(t, os.RemoveAll(lost.Dir))
	lost.Launch("--initial-cluster", g3.Initial())
	lost.AwaitEnd()
	require.Contains(t, lost.Out.String(), "has already been bootstrapped")
	_, err := g3.Connect(g3.Members[:2]...).Put(within(t, patience), "k", "v")
	require.NoError(t, err)
}

// Members without an initial cluster find each other in a registry. A member above the requested
// number gets an error.
func TestMembersFindEachOtherInARegistry(t *testing.T) {
	t.Parallel()
	registry := process.NewGroup(t, 1)
	c := registry.Connect()
	flags := []string{"--discovery-token", "tok", "--discovery-endpoints", registry.Members[0].URL()}
	early := process.NewMember(t, "early")
	early.Launch(flags...)
	early.AwaitEnd()
	require.Contains(t, early.Out.String(), "discovery: size key not found")
	_, err := c.Put(within(t, patience), "/_etcd/registry/tok/_config/size", "3")
	require.NoError(t, err)
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} {
		g.Members = append(g.Members, process.NewMember(t, name))
	}
	for i, m := range g.Members {
		if i == 2 {
			require.Eventually(t, func() bool {
				r, err := c.Get(t.Context(), "/_etcd/registry/tok/members/", clientv3.WithPrefix())
				return err == nil && r.Count == 2
			}, patience, 10*time.Millisecond, "two members do not register")
			g.Members[0].Kill() // it starts again before the cluster is complete
			g.Members[0].Launch(flags...)
		}
		m.Launch(flags...)
	}
	for _, m := range g.Members {
		m.Await()
	}
	_, err = g.Connect().Put(within(t, patience), "k", "v")
	require.NoError(t, err)
	g.Agree()
	late := process.NewMember(t, "late")
	late.Launch(flags...)
	late.AwaitEnd()
	require.Contains(t, late.Out.String(), "discovery token was already used")
	require.Contains(t, late.Out.String(), "discovery: cluster is full")
	require.NotZero(t, late.Cmd.ProcessState.ExitCode())
	g.Members[1].Stop()
	g.Members[1].Start(flags...) // it does not use the registry again
	g.Agree()
}

// replace runs `member replace` for a member, and starts the new member when it has been added.
// before gets the IDs of the members at that moment.
func replace(t *testing.T, g *process.Group, old *process.Member, id uint64, name string,
	before func(ids []uint64)) {
	t.Helper()
	next := process.NewMember(t, name)
	rest := g.Others(old)
	cmd := exec.Command(process.Binary, "ctl", "--endpoints", rest[0].URL(), "member", "replace",
		fmt.Sprintf("%x", id), name, "--peer-urls", next.PeerURL())
	out := &process.Output{}
	cmd.Stdout, cmd.Stderr = out, out
	require.NoError(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	c := g.Connect(rest[0])
	var initial []string
	require.Eventually(t, func() bool {
		list, err := c.MemberList(within(t, patience))
		if err != nil {
			return false
		}
		var ids []uint64
		learner := false
		initial = nil
		for _, m := range list.Members {
			ids, learner = append(ids, m.ID), learner || m.IsLearner
			name := m.Name
			if name == "" {
				name = next.Name
			}
			initial = append(initial, name+"="+m.PeerURLs[0])
		}
		if learner {
			before(ids)
		}
		return learner
	}, 2*patience, 20*time.Millisecond, "%s", out)
	next.Start("--initial-cluster-state", "existing", "--initial-cluster", strings.Join(initial, ","))
	select {
	case err := <-ended:
		require.NoError(t, err, "%s", out)
	case <-time.After(patience):
		t.Fatalf("`member replace` does not end: %s", out)
	}
	g.Members = append(rest, next)
	g.Agree()
}

// A cluster reports itself unhealthy during its first 5 s. That does not mean that the member to be
// replaced is down: it stays until the new member votes. A member that is down is removed first.
func TestReplacedMemberGoesFirstOnlyIfItIsDown(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	old := g.Followers()[0]
	id := g.Status(old).Header.MemberId
	replace(t, g, old, id, "d", func(ids []uint64) {
		require.Contains(t, ids, id, "the old member was removed before the new one was added")
	})
	old.AwaitEnd()
	old = g.Followers()[0]
	id = g.Status(old).Header.MemberId
	old.Kill()
	replace(t, g, old, id, "e", func(ids []uint64) { require.NotContains(t, ids, id) })
}
