// Package slowdisks compares how many leases cairn and etcd lose when the leader dies while all
// disks are slow. It needs strace and a quiet machine: on a busy one, both lose all leases.
//
//	CAIRN_MATRIX=1 go test -C compat -count 1 -v ./slowdisks -sync 700ms
package slowdisks

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/compat/process"
	faults "github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	seeds    = flag.Int("seeds", 20, "the number of seeds")
	together = flag.Int("together", 5, "how many seeds run side by side, with both servers")
	delay    = flag.Duration("sync", 1200*time.Millisecond, "how long each sync takes")
)

const (
	ttl      = 5 * time.Second
	renewals = ttl / 3 // between two renewals of a client
	// holders is the number of clients of each kind: see holdAsLibrary and holdForEver.
	holders = 3
	// observed is how long the clients go on after the death of the leader.
	observed = 6 * ttl
)

// losses counts the leases that their clients have given up, and those that the cluster has ended.
type losses struct{ givenUp, ended atomic.Int32 }

func TestAChangeOfLeaderCostsNoMoreLeasesThanWithEtcd(t *testing.T) {
	process.NeedMatrix(t)
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	lost := map[process.Program]*losses{etcd: {}, cairn: {}}
	for first := 0; first < *seeds; first += *together {
		var runs sync.WaitGroup
		for seed := first; seed < min(first+*together, *seeds); seed++ {
			for p, sum := range lost {
				runs.Go(func() {
					name := fmt.Sprint(p.Kind, "-", seed)
					t.Run(name, func(t *testing.T) { killLeader(t, p, seed, sum) })
				})
			}
		}
		runs.Wait()
	}
	for p, sum := range lost {
		t.Logf("%s: the library has given up %d of %d leases; of as many others, %d have ended",
			p.Kind, sum.givenUp.Load(), holders**seeds, sum.ended.Load())
	}
	require.LessOrEqual(t, lost[cairn].givenUp.Load(), lost[etcd].givenUp.Load())
	require.LessOrEqual(t, lost[cairn].ended.Load(), lost[etcd].ended.Load())
}

// killLeader runs one seed. It chooses when each client renews, and when the leader dies. Odd seeds
// also have a writer.
func killLeader(t *testing.T, p process.Program, seed int, sum *losses) {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	within := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	members := startCluster(t, p)
	ctx, stop := context.WithCancel(testtime.Context(t))
	defer stop()

	var leases []clientv3.LeaseID
	var givenUp atomic.Int32
	for range 2 * holders {
		c := connect(t, members)
		lease, err := c.Grant(ctx, int64(ttl/time.Second))
		require.NoError(t, err)
		// Half of the leases have etcd's client, and the others one that never gives up.
		if len(leases)%2 == 0 {
			go holdAsLibrary(ctx, c, lease.ID, &givenUp)
		} else {
			go holdForEver(ctx, c, lease.ID)
		}
		leases = append(leases, lease.ID)
		// real time: the clients renew at different moments.
		time.Sleep(within(renewals / holders))
	}
	if seed%2 == 1 {
		go write(ctx, connect(t, members))
	}
	leader := leaderOf(t, members)
	var pids []int
	for _, m := range members {
		pids = append(pids, m.Pid())
	}
	repair, err := faults.ChangeSyncs("delay_enter="+microseconds(*delay), pids...)
	require.NoError(t, err)
	defer repair()
	// real time: the leases must age on the clocks of real servers.
	time.Sleep(ttl + within(ttl))
	before := givenUp.Load()
	require.NoError(t, members[leader].Kill())
	// real time: the same.
	time.Sleep(observed)

	c, ended := connect(t, slices.Delete(slices.Clone(members), leader, leader+1)), 0
	repair()
	for i, id := range leases {
		var left *clientv3.LeaseTimeToLiveResponse
		testtime.UntilNoError(t, "the TTL", func() (err error) {
			left, err = c.TimeToLive(ctx, id)
			return err
		})
		if left.TTL < 0 && i%2 == 1 {
			ended++
		}
	}
	t.Logf("%s, seed %d: %d given up (%d before the death of the leader), %d ended", p.Kind, seed,
		givenUp.Load(), before, ended)
	sum.givenUp.Add(givenUp.Load())
	sum.ended.Add(int32(ended))
}

func microseconds(d time.Duration) string { return strconv.FormatInt(d.Microseconds(), 10) + "us" }

// holdAsLibrary renews as etcd's client does: it gives up after a TTL without a response.
func holdAsLibrary(
	ctx context.Context, c *clientv3.Client, id clientv3.LeaseID, givenUp *atomic.Int32,
) {
	responses, err := c.KeepAlive(ctx, id)
	for open := err == nil; open; {
		_, open = <-responses
	}
	if ctx.Err() == nil {
		givenUp.Add(1)
	}
}

// holdForEver begins anew each time that the library gives up.
func holdForEver(ctx context.Context, c *clientv3.Client, id clientv3.LeaseID) {
	for ctx.Err() == nil {
		holdAsLibrary(ctx, c, id, new(atomic.Int32))
		// real time: a lease that has ended gets its response at once.
		time.Sleep(renewals / 10)
	}
}

func write(ctx context.Context, c *clientv3.Client) {
	for ctx.Err() == nil {
		_, _ = c.Put(ctx, "key", "value") // it only keeps the disks busy
		// real time: the pace of a client.
		time.Sleep(renewals / 10)
	}
}

func startCluster(t *testing.T, p process.Program) []*process.Server {
	members, err := process.NewCluster(p, t.TempDir(), 3)
	require.NoError(t, err)
	for _, m := range members {
		require.NoError(t, m.Spawn())
		t.Cleanup(func() { _ = m.Kill() })
	}
	for _, m := range members {
		require.NoError(t, m.WaitReady(testtime.Context(t)))
	}
	return members
}

func connect(t *testing.T, members []*process.Server) *clientv3.Client {
	cfg := clientv3.Config{Logger: zap.NewNop()}
	for _, m := range members {
		cfg.Endpoints = append(cfg.Endpoints, m.Addr)
	}
	c, err := clientv3.New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func leaderOf(t *testing.T, members []*process.Server) (leader int) {
	c := connect(t, members)
	testtime.Until(t, "a leader", func() bool {
		leader = slices.IndexFunc(members, func(m *process.Server) bool {
			s, err := c.Status(testtime.Context(t), m.Addr)
			return err == nil && s.Leader == s.Header.MemberId
		})
		return leader >= 0
	})
	return leader
}
