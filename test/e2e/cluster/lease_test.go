//go:build e2e && unix

package cluster

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestRenewalsOfOneStream: a client sends many renewals, and does not wait for their answers.
func TestRenewalsOfOneStream(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--redirect-clients=false") // this client opens no second stream
	lease, err := g.Connect().Grant(testtime.Context(t), 600)
	require.NoError(t, err)
	ids, ttls := []int64{int64(lease.ID), 1}, []int64{600, 0}
	for _, m := range g.Members {
		leases := pb.NewLeaseClient(g.Connect(m).ActiveConnection())
		st, err := leases.LeaseKeepAlive(testtime.Context(t))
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
