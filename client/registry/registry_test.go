package registry_test

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestCloseWithoutAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		c, err := client.New(client.Config{Endpoints: []string{s.Addr},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(memnet.Dial)}})
		require.NoError(t, err)
		defer func() { _ = c.Close() }()
		r, err := registry.Service{Client: c, Name: "shop"}.Register(soon(t),
			registry.Instance{Addr: "a:1"})
		require.NoError(t, err)
		s.Stop()
		began := time.Now()
		require.NoError(t, r.Close())
		require.Less(t, time.Since(began), 9*time.Second)
	})
}

func TestAMarkDrainsAnInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		var denied atomic.Bool
		s.SetHook(func(_ context.Context, _ string, req any) error {
			if q, ok := req.(*pb.RangeRequest); ok && denied.Load() && q.CountOnly {
				return rpctypes.ErrGRPCPermissionDenied
			}
			return nil
		})
		c, err := client.New(client.Config{Endpoints: []string{s.Addr},
			Log:         slog.New(slog.DiscardHandler),
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(memnet.Dial)}})
		require.NoError(t, err)
		defer func() { _ = c.Close() }()
		register := func(addr string) *registry.Registration {
			r, err := registry.Service{Client: c, Name: "shop"}.Register(soon(t),
				registry.Instance{Addr: addr})
			require.NoError(t, err)
			return r
		}
		m, err := endpoints.NewManager(c, "shop")
		require.NoError(t, err)
		announced := func() []string {
			synctest.Wait()
			all, err := m.List(soon(t))
			require.NoError(t, err)
			return slices.Sorted(maps.Keys(all))
		}
		a, b := register("a:1"), register("a:10")
		defer func() { _, _ = a.Close(), b.Close() }()

		_, err = c.Put(soon(t), "shop/a:1/drained", "{}")
		require.NoError(t, err)
		require.Equal(t, []string{"shop/a:10"}, announced())
		time.Sleep(time.Minute)
		require.Equal(t, []string{"shop/a:10"}, announced(), "it stays away")
		require.NoError(t, a.Close())
		a = register("a:1")
		require.Equal(t, []string{"shop/a:10"}, announced(), "also after a restart")

		_, err = c.Delete(soon(t), "shop/a:1/drained")
		require.NoError(t, err)
		require.Equal(t, []string{"shop/a:1", "shop/a:10"}, announced())

		denied.Store(true)
		restricted := register("c:1")
		defer func() { _ = restricted.Close() }()
		require.Contains(t, announced(), "shop/c:1", "its user may write only this key")
	})
}
