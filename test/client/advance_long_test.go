//go:build long

package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
)

// These tests are about Advance and the clients that connect to Endpoint. Each lease has a TTL of
// an hour, so no regular renewal and no real expiry takes place.

// leaseHolder is a client of any library.
type leaseHolder struct {
	keepAlive func(ctx context.Context, lease int64) error // until ctx ends
	close     func() error
}

var leaseHolders = map[string]func(t *testing.T, endpoints ...string) leaseHolder{
	"etcd": func(t *testing.T, endpoints ...string) leaseHolder {
		c := etcdClientOf(t, endpoints...)
		return leaseHolder{close: c.Close, keepAlive: func(ctx context.Context, lease int64) error {
			_, err := c.KeepAlive(ctx, clientv3.LeaseID(lease))
			return err
		}}
	},
	"cairn": func(t *testing.T, endpoints ...string) leaseHolder {
		c, err := client.Connect(soon(t), endpoints...)
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		return leaseHolder{close: c.Close, keepAlive: func(ctx context.Context, lease int64) error {
			_, err := c.KeepAlive(ctx, client.LeaseID(lease))
			return err
		}}
	},
}

func etcdClientOf(t *testing.T, endpoints ...string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func grantAnHour(t *testing.T, c *clientv3.Client) int64 {
	lease, err := c.Grant(soon(t), 3600)
	require.NoError(t, err)
	return int64(lease.ID)
}

func leasesOf(t *testing.T, c *clientv3.Client) (ids []int64) {
	all, err := c.Leases(soon(t))
	require.NoError(t, err)
	for _, lease := range all.Leases {
		ids = append(ids, int64(lease.ID))
	}
	return ids
}

func TestAdvanceKeepsJustTheLeasesThatAClientKeepsAlive(t *testing.T) {
	for library, connect := range leaseHolders {
		t.Run(library, func(t *testing.T) {
			t.Parallel()
			s := cairntest.New(t)
			admin, holder := etcdClientOf(t, s.Endpoint()), connect(t, s.Endpoint())
			kept, givenUp := grantAnHour(t, admin), grantAnHour(t, admin)
			late := grantAnHour(t, admin)
			grantAnHour(t, admin) // nobody renews it
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			require.NoError(t, holder.keepAlive(t.Context(), kept))
			require.NoError(t, holder.keepAlive(ctx, givenUp))
			s.Advance(40 * time.Minute)
			require.Len(t, leasesOf(t, admin), 4)

			// etcd's client sends the first renewal of this lease up to 500 ms later.
			require.NoError(t, holder.keepAlive(t.Context(), late))
			s.Advance(40 * time.Minute)
			require.ElementsMatch(t, []int64{kept, givenUp, late}, leasesOf(t, admin))

			giveUp() // the stream stays open
			s.Advance(time.Hour)
			require.ElementsMatch(t, []int64{kept, late}, leasesOf(t, admin))

			require.NoError(t, holder.close())
			s.Advance(59 * time.Minute)
			require.ElementsMatch(t, []int64{kept, late}, leasesOf(t, admin))
			s.Advance(time.Minute)
			require.Empty(t, leasesOf(t, admin))
		})
	}
}

func TestAdvanceKeepsALeaseWhoseClientHasLostItsMember(t *testing.T) {
	for library, connect := range leaseHolders {
		t.Run(library, func(t *testing.T) {
			t.Parallel()
			s := cairntest.New(t)
			admin := etcdClientOf(t, s.Endpoint())
			alive, dead := connect(t, s.Endpoint()), connect(t, s.Endpoint())
			kept := grantAnHour(t, admin)
			require.NoError(t, alive.keepAlive(t.Context(), kept))
			require.NoError(t, dead.keepAlive(t.Context(), grantAnHour(t, admin)))
			s.Advance(time.Hour)
			require.Len(t, leasesOf(t, admin), 2)
			s.Stop()
			require.NoError(t, dead.close())
			s.Start()
			s.Advance(time.Hour)
			require.Equal(t, []int64{kept}, leasesOf(t, admin))
		})
	}
}

func TestAdvanceKeepsALeaseAfterAChangeOfTheLeader(t *testing.T) {
	t.Parallel()
	cluster := cairntest.NewCluster(t, 3)
	leader := cluster.Leader()
	c := etcdClientOf(t, leader.Endpoint())
	kept := grantAnHour(t, c)
	renewals, err := c.KeepAlive(t.Context(), clientv3.LeaseID(kept))
	require.NoError(t, err)
	<-renewals // the stream is at the leader
	c.SetEndpoints(cluster.Members[0].Endpoint(), cluster.Members[1].Endpoint(),
		cluster.Members[2].Endpoint())
	leader.Stop()
	cluster.Advance(time.Hour)
	require.Equal(t, []int64{kept}, leasesOf(t, c))
}

func TestAdvanceSeesSingleRenewals(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	c := etcdClientOf(t, s.Endpoint())
	lease := clientv3.LeaseID(grantAnHour(t, c))
	requireLeft := func(want time.Duration) {
		resp, err := c.TimeToLive(soon(t), lease)
		require.NoError(t, err)
		require.InDelta(t, want.Seconds(), resp.TTL, testtime.Patience.Seconds())
	}
	for range 4 {
		s.Advance(20 * time.Minute)
		requireLeft(40 * time.Minute)
		_, err := c.KeepAliveOnce(soon(t), lease)
		require.NoError(t, err)
		requireLeft(time.Hour)
	}
	s.Advance(time.Hour)
	require.Empty(t, leasesOf(t, c))
}

// Libraries of other languages have a stream for each lease, and read one response for a request.
func TestAdvanceSendsNothingToOtherLibraries(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	admin := etcdClientOf(t, s.Endpoint())
	lease := grantAnHour(t, admin)
	conn, err := grpc.NewClient(s.Endpoint(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	ctx, closeStream := context.WithCancel(t.Context())
	defer closeStream()
	stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}))
		resp, err := stream.Recv()
		require.NoError(t, err)
		require.EqualValues(t, 3600, resp.TTL)
		s.Advance(time.Hour)
		require.Equal(t, []int64{lease}, leasesOf(t, admin))
	}
	closeStream()
	s.Advance(time.Hour)
	require.Empty(t, leasesOf(t, admin))
}
