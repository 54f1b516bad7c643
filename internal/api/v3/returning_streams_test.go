package v3

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// isolatedServer returns a member without a quorum.
func isolatedServer(t *testing.T) *Server {
	b := newMember(t)
	b.hub = watch.NewHub(b, b.KV().Rev(), 2)
	return newTestServer(t, b, func(c *Config) {
		c.ElectionTimeout = time.Second
		c.Health = &hangingDisk{
			health: wire.Health{Cause: wire.CauseNoQuorum, Stage: wire.StageLasting}}
	})
}

// callOfGoClient returns the context for one call.
func callOfGoClient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	caller := new(rpc.Caller)
	t.Cleanup(caller.End)
	ctx = metadata.AppendToOutgoingContext(ctx, "client-api-version", "3.7")
	return rpc.WithCaller(ctx, caller)
}

// Its client has no other endpoint, and needs some time to read the history.
func TestAWatchThatKeepsComingBackStaysForARequestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := isolatedServer(t)
		open := func() (pb.Watch_WatchClient, error) {
			w, err := pb.NewWatchClient(rpc.Local{Server: s.Server}).Watch(callOfGoClient(t))
			require.NoError(t, err)
			_ = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}}) // Recv has the error
			_, err = w.Recv()
			return w, err
		}
		for range redirect.StayAfter {
			_, err := open()
			require.True(t, wire.IsRefusal(err), err)
		}
		w, err := open()
		require.NoError(t, err)
		began := time.Now()
		for err == nil {
			_, err = w.Recv()
		}
		require.True(t, wire.IsRefusal(err), err)
		require.GreaterOrEqual(t, time.Since(began), s.interceptor.RequestTimeout())
	})
}

// It could renew nothing there, and its client may have other endpoints.
func TestAMemberWithoutAQuorumNeverAdmitsAKeepAliveStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := pb.NewLeaseClient(rpc.Local{Server: isolatedServer(t).Server})
		for range 3 * redirect.StayAfter {
			began := time.Now()
			k, err := leases.LeaseKeepAlive(callOfGoClient(t))
			require.NoError(t, err)
			_, err = k.Recv()
			require.True(t, wire.IsRefusal(err), err)
			require.LessOrEqual(t, time.Since(began), redirect.ClientPause)
		}
	})
}
