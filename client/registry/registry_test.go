package registry_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl/fake"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestRegistry(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	admin := s.Client()
	shop := registry.Service{Client: s.Client(), Name: "shop"}
	var b *registry.Registration
	step := 0
	for all, err := range shop.Instances(soon(t)) {
		require.NoError(t, err)
		var addrs []string
		for _, in := range all {
			addrs = append(addrs, in.Addr)
		}
		switch step++; step {
		case 1:
			require.Empty(t, addrs)
			a, err := shop.Register(soon(t), registry.Instance{Addr: "a:1", Metadata: "x"})
			require.NoError(t, err)
			defer a.Close()
		case 2:
			require.Equal(t, []registry.Instance{{Addr: "a:1", Metadata: "x"}}, all)
			b, err = shop.Register(soon(t), registry.Instance{Addr: "b:1"})
			require.NoError(t, err)
		case 3:
			require.Equal(t, []string{"a:1", "b:1"}, addrs)
			m, err := endpoints.NewManager(admin, "shop")
			require.NoError(t, err)
			found, err := m.List(soon(t))
			require.NoError(t, err)
			require.Len(t, found, 2)
			require.NoError(t, b.Close())
		case 4: // a lost lease
			require.Equal(t, []string{"a:1"}, addrs)
			leases, err := admin.Leases(soon(t))
			require.NoError(t, err)
			_, err = admin.Revoke(soon(t), leases.Leases[0].ID)
			require.NoError(t, err)
		case 5:
			require.Empty(t, addrs)
		case 6:
			require.Equal(t, []string{"a:1"}, addrs, "it has registered again")
			return
		}
	}
}

func TestCloseWithoutAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fake.StartOn(t, memnet.Listen)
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
