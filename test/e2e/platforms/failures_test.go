//go:build e2e

package platforms

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

var smallDisk = flag.String("small-disk", "", "an empty file system of 128 MiB, for TestAFullDisk")

// startLoad starts four clients whose calls are checked at the end.
func startLoad(t *testing.T, g *process.Group) (load *workload.Load, clients []string) {
	load, clients = workload.Start(t, workload.Config{Think: 1}), []string{"A", "B", "C", "D"}
	// Wine 8 sometimes keeps a socket of a killed process open. For a client, that looks like a
	// machine that has failed, and only its pings end such a connection.
	withPings := func(c *clientv3.Config) {
		c.DialKeepAliveTime, c.DialKeepAliveTimeout = 10*time.Second, 10*time.Second
		for _, m := range g.Members[1:] {
			c.Endpoints = append(c.Endpoints, m.URL())
		}
	}
	for _, name := range clients {
		load.Add(name, workload.Etcd(g.Members[0].Connect(withPings)))
	}
	return load, clients
}

func TestAKilledMemberKeepsItsWrites(t *testing.T) {
	g := process.NewGroup(t, 1)
	load, clients := startLoad(t, g)
	for range 3 {
		load.GoesOn(20, clients...)
		g.Members[0].Kill()
		g.Members[0].Start()
	}
	load.GoesOn(5, clients...)
	load.Finish(workload.Etcd(g.Connect()))
}

// A follower that finds the leader's port closed does not wait for the election timeout.
func TestTheFollowersSeeThatTheLeaderHasEnded(t *testing.T) {
	const down = "peer is down: nothing listens at its addresses"
	g := process.NewGroup(t, 3)
	load, clients := startLoad(t, g)
	load.GoesOn(20, clients...)

	leader := g.Leader()
	follower := g.Others(leader)[0]
	before := strings.Count(follower.Printed(), down)
	leader.Kill()
	load.GoesOn(20, clients...)
	testtime.Until(t, "the follower to report the closed port", func() bool {
		return strings.Count(follower.Printed(), down) > before
	})

	leader.Start()
	load.GoesOn(5, clients...)
	load.Finish(workload.Etcd(g.Connect()))
	g.Agree()
}

func TestTheDemonstrationOfAFailover(t *testing.T) {
	out, err := exec.Command(process.Binary, "dev", "--kill-leader").CombinedOutput()
	require.Contains(t, string(out), "No write was lost.")
	if !underWine8 || !strings.HasSuffix(string(out), ": Invalid function.\n") {
		require.NoError(t, err, "%s", out)
	}
	t.Logf("%s", out)
}

func TestATakenPortIsExplained(t *testing.T) {
	m := process.NewMember(t, "default")
	other, err := net.Listen("tcp", m.Client)
	require.NoError(t, err)
	defer func() { _ = other.Close() }()
	m.Launch()
	m.AwaitExit(t)
	require.Contains(t, m.Printed(), "Another process has the port")
}

func TestADirectoryInUseIsRefused(t *testing.T) {
	first := process.StartSingle(t)
	second := process.NewMember(t, first.Name)
	second.Dir = first.Dir
	second.Launch()
	second.AwaitExit(t)
	require.Contains(t, second.Printed(), "is in use")
	_, err := first.Connect().Put(testtime.Context(t), "key", "value")
	require.NoError(t, err)
}

// fill writes a file until its disk has no space left.
func fill(t *testing.T, path string) {
	file, err := os.Create(path)
	require.NoError(t, err)
	for block := bytes.Repeat([]byte{1}, 4096); err == nil; {
		_, err = file.Write(block)
	}
	require.True(t, errno.IsNoSpace(err), err)
	require.NoError(t, file.Close())
}

func TestAFullDisk(t *testing.T) {
	if *smallDisk == "" {
		t.Skip("the test fills a disk: name one with -small-disk")
	}
	m := process.NewMember(t, "default")
	m.Dir = filepath.Join(*smallDisk, "data")
	m.Start()
	c := m.Connect()
	written := 0
	random := rand.NewChaCha8([32]byte{})
	noise := func() string {
		value := make([]byte, 1<<20)
		_, _ = random.Read(value) // it must not compress
		return string(value)
	}
	put := func() error {
		_, err := c.Put(testtime.Context(t), fmt.Sprint("large/", written), noise())
		if err == nil {
			written++
		}
		return err
	}
	require.NoError(t, put())

	ballast := filepath.Join(*smallDisk, "ballast")
	fill(t, ballast)
	// The member may have measured the disk already, and then refuses each put. It still takes a
	// deletion, which meets the full disk, waits for space, and may time out.
	testtime.Until(t, "a write that meets the full disk", func() bool {
		m.Alive()
		_, _ = c.Delete(testtime.Context(t), noise())
		return strings.Contains(m.Printed(), "the member waits for space")
	})
	require.ErrorIs(t, put(), rpctypes.ErrNoSpace)
	_, err := c.Get(testtime.Context(t), "large/0", clientv3.WithSerializable())
	require.NoError(t, err, m.LogTail())

	require.NoError(t, os.Remove(ballast))
	testtime.UntilNoError(t, "a write", put)
	m.Kill()
	m.Start()
	r, err := m.Connect().Get(testtime.Context(t), "large/", clientv3.WithPrefix(),
		clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, written, r.Count)
}
