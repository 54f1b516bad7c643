//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func awaitServing(t *testing.T, ctx context.Context, c *clientv3.Client, want bool) {
	t.Helper()
	testtime.Until(t, "the health status", func() bool {
		r, err := healthpb.NewHealthClient(c.ActiveConnection()).Check(ctx,
			&healthpb.HealthCheckRequest{})
		return err == nil && want == (r.Status == healthpb.HealthCheckResponse_SERVING)
	})
}

// nextEventOf skips progress notifications.
func nextEventOf(t *testing.T, w clientv3.WatchChan) clientv3.WatchResponse {
	t.Helper()
	for r := range w {
		if require.NoError(t, r.Err()); len(r.Events) > 0 {
			return r
		}
	}
	t.Fatal("the watch has ended")
	return clientv3.WatchResponse{}
}

func TestClientsLeaveACorruptMember(t *testing.T) {
	for _, redirects := range []bool{true, false} {
		t.Run(fmt.Sprint(redirects), func(t *testing.T) {
			g := process.NewGroup(t, 3, fmt.Sprint("--redirect-clients=", redirects))
			ctx, sick := testtime.Context(t), g.Followers()[0]
			all, one, id := sick.Connect(), sick.Connect(), g.Status(sick).Header.MemberId
			watch := all.Watch(ctx, "last")
			all.SetEndpoints(g.Members[0].URL(), g.Members[1].URL(), g.Members[2].URL())
			_, err := pb.NewMaintenanceClient(one.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{
				Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_CORRUPT})
			require.NoError(t, err)
			_, err = one.Put(ctx, "k", "")
			require.ErrorIs(t, err, rpctypes.ErrCorrupt, "a client with one endpoint")
			own, err := client.New(client.Config{Endpoints: []string{sick.URL()}})
			require.NoError(t, err)
			defer func() { _ = own.Close() }()
			_, err = own.Put(ctx, "k", "")
			require.ErrorIs(t, err, rpctypes.ErrCorrupt, "cairn's client with one endpoint")

			failed := 0
			for i := range 30 {
				if _, err := all.Put(ctx, "k", fmt.Sprint(i)); err != nil {
					failed++
				}
			}
			require.Equal(t, redirects, failed == 0, "%d puts have failed", failed)
			require.Equal(t, redirects, strings.Contains(sick.Out.String(), "sends its clients"))
			if redirects {
				r, err := all.Put(ctx, "last", "")
				require.NoError(t, err)
				require.EqualValues(t, 32, r.Header.Revision, "each put takes effect once")
				require.NotEqual(t, id, nextEventOf(t, watch).Header.MemberId)
			}
		})
	}
}

// The outage lasts for longer than a request may take.
func TestAClientWithOneEndpointOutlastsALostQuorum(t *testing.T) {
	g := process.NewGroup(t, 3)
	ctx, m := testtime.Context(t), g.Followers()[0]
	c := m.Connect()
	idle, needsLeader := c.Watch(ctx, "k"), c.Watch(clientv3.WithRequireLeader(ctx), "k")
	c.Watch(ctx, "k", clientv3.WithRev(100)) // shares the stream, and may get no progress
	for range 3 {
		_, err := c.Put(ctx, "other", "")
		require.NoError(t, err)
	}
	_, err := c.Compact(ctx, 4) // the idle watch has begun before
	require.NoError(t, err)
	for _, other := range g.Others(m) {
		other.Kill()
	}
	awaitServing(t, ctx, c, false)
	put := make(chan error, 1)
	go func() {
		_, err := c.Put(ctx, "k", "")
		put <- err
	}()

	require.NotNil(t, g.Status(m))
	r, err := m.Connect().Get(ctx, "other", clientv3.WithSerializable())
	require.NoError(t, err)
	require.Len(t, r.Kvs, 1)
	snapshot, err := m.Connect().SnapshotWithVersion(ctx)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, snapshot.Snapshot)
	require.NoError(t, err)
	nextEventOf(t, m.Connect().Watch(ctx, "other", clientv3.WithRev(4)))
	for r := range needsLeader {
		err = r.Err()
	}
	require.ErrorIs(t, err, rpctypes.ErrNoLeader)
	testtime.Until(t, "the log", func() bool {
		// the warning about the put that has timed out
		return strings.Contains(m.Out.String(), pb.KV_Put_FullMethodName)
	})

	g.Others(m)[0].Start()
	require.NoError(t, <-put)
	require.EqualValues(t, 5, nextEventOf(t, idle).Events[0].Kv.ModRevision)
	awaitServing(t, ctx, c, true)
	r, err = c.Get(ctx, "k")
	require.NoError(t, err)
	require.EqualValues(t, 1, r.Kvs[0].Version)
}
