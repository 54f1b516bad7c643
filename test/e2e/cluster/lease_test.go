//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

// A lease that one member has granted can be renewed and read at once through every other member,
// even while the leader has not applied entries that followers have already applied.
func TestGrantedLeaseIsKnownEverywhere(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	var done sync.WaitGroup
	rounds := 100
	if *long {
		rounds = 2000
	}
	failed := make(chan string, 100_000)
	for i := range 16 {
		var cs []*clientv3.Client
		for _, m := range g.Members {
			cs = append(cs, g.Connect(m))
		}
		done.Go(func() {
			for n := range rounds {
				at, other := (i+n)%3, (i+n+1+n/3%2)%3
				l, err := cs[at].Grant(within(t, patience), 60)
				if err != nil {
					failed <- err.Error()
					return
				}
				if _, err = cs[other].KeepAliveOnce(within(t, patience), l.ID); err != nil {
					failed <- fmt.Sprintf("granted at %d, renewed at %d: %v", at, other, err)
				}
				ttl, err := cs[other].TimeToLive(within(t, patience), l.ID)
				if err != nil || ttl.TTL < 50 {
					failed <- fmt.Sprintf("granted at %d, looked at at %d: %v %v", at, other, ttl, err)
				}
			}
		})
	}
	done.Wait()
	close(failed)
	var all []string
	for f := range failed {
		all = append(all, f)
	}
	require.Empty(t, all)
}

// TestRenewalsOfOneStream: a client sends many renewals, and does not wait for their answers.
func TestRenewalsOfOneStream(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--redirect-clients=false") // this client opens no second stream
	lease, err := g.Connect().Grant(within(t, patience), 600)
	require.NoError(t, err)
	ids, ttls := []int64{int64(lease.ID), 1}, []int64{600, 0}
	for _, m := range g.Members {
		leases := pb.NewLeaseClient(g.Connect(m).ActiveConnection())
		st, err := leases.LeaseKeepAlive(within(t, patience))
		require.NoError(t, err)
		for i := range 2500 {
			require.NoError(t, st.Send(&pb.LeaseKeepAliveRequest{ID: ids[i%2]}))
		}
		require.NoError(t, st.CloseSend())
		for i := range 2500 {
			a, err := st.Recv()
			require.NoError(t, err)
			require.Equal(t, []int64{ids[i%2], ttls[i%2]}, []int64{a.ID, a.TTL})
		}
	}
	// Without this path, followers would give the same answers, but slowly.
	resp, err := http.Get(g.Members[0].PeerURL() + "/leases/many")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusMethodNotAllowed, resp.StatusCode)
}
