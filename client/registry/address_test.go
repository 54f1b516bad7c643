package registry_test

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

// The machines are those of a network in memory.
func TestTwoMachinesWithOneListenAddressStayTwo(t *testing.T) {
	for listen, want := range map[string][]registry.Instance{
		":8080":        {{Addr: "10.0.0.7:8080"}, {Addr: "10.0.0.8:8080"}},
		"0.0.0.0:8080": {{Addr: "10.0.0.7:8080"}, {Addr: "10.0.0.8:8080"}},
		"[::]:8080":    {{Addr: "10.0.0.7:8080"}, {Addr: "10.0.0.8:8080"}},
		"web:8080":     {{Addr: "web:8080"}},
		"127.0.0.1:80": {{Addr: "127.0.0.1:80"}},
		"http://web":   {{Addr: "http://web"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memnet.NewNetwork(func(_, _ netip.Addr) time.Duration {
				return time.Millisecond
			})
			s := fakekv.StartOn(t, network.Host(netip.MustParseAddr("127.0.0.1")).Listen)
			shop := registry.Service{Name: "shop"}
			for _, ip := range []string{"10.0.0.7", "10.0.0.8"} {
				machine := network.Host(netip.MustParseAddr(ip))
				dial := func(ctx context.Context, addr string) (net.Conn, error) {
					return machine.Dial(ctx, "tcp", addr)
				}
				c, err := client.New(client.Config{Endpoints: []string{s.Addr},
					DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}})
				require.NoError(t, err)
				defer func() { _ = c.Close() }()
				shop.Client = c
				me, err := shop.Register(soon(t), registry.Instance{Addr: listen})
				require.NoError(t, err)
				defer func() { _ = me.Close() }()
				require.Contains(t, want, registry.Instance{Addr: me.Addr()})
			}
			for all, err := range shop.Instances(soon(t)) {
				require.NoError(t, err)
				require.Equal(t, want, all, listen)
				break
			}
		})
	}
}
