//go:build e2e && unix

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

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
	_, err := g3.Connect(g3.Members[:2]...).Put(testtime.Context(t), "k", "v")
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
	_, err := c.Put(testtime.Context(t), "/_etcd/registry/tok/_config/size", "3")
	require.NoError(t, err)
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} {
		g.Members = append(g.Members, process.NewMember(t, name))
	}
	for i, m := range g.Members {
		if i == 2 {
			testtime.Until(t, "two registered members", func() bool {
				r, err := c.Get(t.Context(), "/_etcd/registry/tok/members/", clientv3.WithPrefix())
				return err == nil && r.Count == 2
			})
			g.Members[0].Kill() // it starts again before the cluster is complete
			g.Members[0].Launch(flags...)
		}
		m.Launch(flags...)
	}
	for _, m := range g.Members {
		m.Await()
	}
	_, err = g.Connect().Put(testtime.Context(t), "k", "v")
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
	testtime.Until(t, "the learner", func() bool {
		list, err := c.MemberList(testtime.Context(t))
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
	})
	next.Start("--initial-cluster-state", "existing", "--initial-cluster", strings.Join(initial, ","))
	select {
	case err := <-ended:
		require.NoError(t, err, "%s", out)
	case <-time.After(testtime.Patience):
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
