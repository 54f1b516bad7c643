package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/virtual"
)

// One client renews many leases on one stream. Each group of renewals takes one round trip between
// the members, and no sync.
func TestRenewalsOfOneStreamWaitForNoDisk(t *testing.T) {
	const roundTrip, syncTime, groups = 5 * time.Millisecond, 3 * time.Millisecond, 10
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Distance: roundTrip / 2})
		leases := pb.NewLeaseClient(c.Conn(c.Leader().URL()))
		lease, err := leases.LeaseGrant(t.Context(), &pb.LeaseGrantRequest{TTL: 60})
		require.NoError(t, err)
		for _, m := range c.Members {
			m.SlowLog(syncTime)
		}
		stream, err := leases.LeaseKeepAlive(t.Context())
		require.NoError(t, err)
		began := time.Now()
		go func() {
			for range groups * wire.MaxRenewals {
				_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}) // Recv has the error
			}
		}()
		for range groups * wire.MaxRenewals {
			r, err := stream.Recv()
			require.NoError(t, err)
			require.EqualValues(t, 60, r.TTL)
		}
		t.Logf("%.1f round trips", float64(time.Since(began))/float64(roundTrip))
		// The first group has only the first requests, and the client is a short way off.
		require.LessOrEqual(t, time.Since(began), (groups+2)*roundTrip)
	})
}

// Only the leader knows of renewals, so a follower has to ask it.
func TestAFollowerShowsTheTimeThatAServiceHasLeft(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		k := c.Etcd(c.URLs()...)
		lease, err := k.Grant(t.Context(), 60)
		require.NoError(t, err)
		_, err = k.Put(t.Context(), "web/a:1", `{"Addr":"a:1"}`, clientv3.WithLease(lease.ID))
		require.NoError(t, err)
		for range 5 {
			_, err = k.KeepAliveOnce(t.Context(), lease.ID)
			require.NoError(t, err)
			time.Sleep(20 * time.Second)
		}
		page, err := inspectpb.NewCoordinationClient(c.Conn(c.Followers()[0].URL())).
			Services(t.Context(), &inspectpb.GroupsRequest{})
		require.NoError(t, err)
		require.Len(t, page.Groups, 1)
		require.InDelta(t, 40_000, page.Groups[0].Participants[0].Left, 100)
	})
}
