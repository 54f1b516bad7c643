package resolver_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/resolver"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

const noInstance = `no instance of the service "shop" is registered`

// shopCaller calls the service shop, whose one server runs but is not registered yet.
type shopCaller struct {
	t    *testing.T
	c    *client.Client
	conn *grpc.ClientConn
	addr string
	logs *observer.ObservedLogs

	store *fakekv.Server
}

func newShopCaller(t *testing.T, policy string) *shopCaller {
	inMemory := grpc.WithContextDialer(memnet.Dial)
	core, logs := observer.New(zap.WarnLevel)
	store := fakekv.StartOn(t, memnet.Listen)
	c, err := client.New(client.Config{Endpoints: []string{store.Addr},
		Logger: zap.New(core), DialOptions: []grpc.DialOption{inMemory}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })

	l, err := memnet.Listen("tcp", ports.Free(t))
	require.NoError(t, err)
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)

	builder, err := resolver.NewBuilder(c)
	require.NoError(t, err)
	conn, err := grpc.NewClient("etcd:///shop", grpc.WithResolvers(builder), inMemory,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"`+policy+`": {}}]}`))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &shopCaller{t, c, conn, l.Addr().String(), logs, store}
}

func (s *shopCaller) call(opts ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	_, err := healthpb.NewHealthClient(s.conn).Check(ctx, &healthpb.HealthCheckRequest{}, opts...)
	return err
}

func (s *shopCaller) registerAfter(pause time.Duration) {
	time.AfterFunc(pause, func() {
		if _, err := s.c.Put(s.t.Context(), "shop/a", `{"Addr":"`+s.addr+`"}`); err != nil {
			s.t.Error(err)
		}
	})
}

func TestACallToAServiceWithoutInstancesSaysSo(t *testing.T) {
	for policy, afterTheLast := range map[string]string{
		"pick_first": noInstance, "round_robin": "no children to pick from",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newShopCaller(t, policy)
			require.Equal(t, codes.DeadlineExceeded, status.Code(s.call()))
			require.Equal(t, 1, s.logs.FilterMessage(noInstance).Len())

			s.registerAfter(5 * time.Second)
			require.NoError(t, s.call(grpc.WaitForReady(true)))
			_, err := s.c.Delete(t.Context(), "shop/a")
			require.NoError(t, err)
			synctest.Wait()
			err = s.call()
			require.Equal(t, codes.Unavailable, status.Code(err))
			require.ErrorContains(t, err, afterTheLast)
			require.Equal(t, 2, s.logs.FilterMessage(noInstance).Len())

			s.registerAfter(5 * time.Second)
			require.NoError(t, s.call(grpc.WaitForReady(true)))
		})
	}
}

func TestACallerMayStartBeforeItsServer(t *testing.T) {
	for _, policy := range []string{"pick_first", "round_robin"} {
		for _, opts := range [][]grpc.CallOption{nil, {grpc.WaitForReady(false)}} {
			synctest.Test(t, func(t *testing.T) {
				s := newShopCaller(t, policy)
				s.registerAfter(9 * time.Second)
				require.NoError(t, s.call(opts...))
			})
		}
	}
}

func TestAServiceWithAnInstanceGetsNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShopCaller(t, "round_robin")
		s.registerAfter(0)
		time.Sleep(time.Second)
		require.NoError(t, s.call())
		require.Zero(t, s.logs.Len())
	})
}

func TestALostInstanceGetsCallsUntilAnotherHasReplacedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShopCaller(t, "round_robin")
		s.store.Set(`shop/a={"Addr":"` + s.addr + `"}`)
		require.NoError(t, s.call())
		empty := func(keys ...string) {
			s.store.Stop()
			s.store.Empty(false)
			s.store.Set(keys...)
			s.store.Restart(t)
		}
		empty("x=1", "x=2") // it has passed the revision of the resolver
		time.Sleep(5 * time.Minute)
		require.NoError(t, s.call())
		s.store.Set(`shop/b={"Addr":"127.0.0.1:1"}`)
		time.Sleep(time.Second)
		require.Equal(t, codes.Unavailable, status.Code(s.call()))

		s.store.Set(`shop/a={"Addr":"` + s.addr + `"}`)
		time.Sleep(time.Second)
		empty(`shop/b={"Addr":"127.0.0.1:1"}`)
		time.Sleep(20 * time.Second)
		require.NoError(t, s.call())
		time.Sleep(time.Minute)
		require.Equal(t, codes.Unavailable, status.Code(s.call()))
	})
}
