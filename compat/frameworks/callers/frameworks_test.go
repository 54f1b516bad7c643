//go:build e2e && linux

package callers

import (
	"context"
	"errors"
	"fmt"

	"github.com/cloudwego/kitex/pkg/loadbalance"
	"github.com/cloudwego/kitex/pkg/loadbalance/lbcache"
	"github.com/cloudwego/kitex/pkg/rpcinfo"
	kratosetcd "github.com/go-kratos/kratos/contrib/registry/etcd/v2"
	"github.com/go-kratos/kratos/v2/selector/filter"
	kratosgrpc "github.com/go-kratos/kratos/v2/transport/grpc"
	kitexetcd "github.com/kitex-contrib/registry-etcd"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/test/testtime"
)

// startKratos calls only the version of --meta, so it finds no instance without that.
func startKratos(s *scene) call {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.server.Addr}})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	conn, err := kratosgrpc.DialInsecure(s.t.Context(), kratosgrpc.WithEndpoint("discovery:///web"),
		kratosgrpc.WithDiscovery(kratosetcd.New(c)), kratosgrpc.WithTimeout(testtime.Patience),
		kratosgrpc.WithNodeFilter(filter.Version("v2")))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return func(ctx context.Context) (string, error) {
		var answer wrapperspb.StringValue
		err := conn.Invoke(ctx, "/shop.Web/Ask", &emptypb.Empty{}, &answer)
		return answer.Value, err
	}
}

// startKitex has the resolver, the cache and the balancer of a Kitex client, with their defaults.
// The call itself is HTTP, because the program speaks no Thrift.
func startKitex(s *scene) call {
	resolver, err := kitexetcd.NewEtcdResolver([]string{s.server.Addr})
	require.NoError(s.t, err)
	// Kitex would share one cache between the scenes of both stores.
	balancers := lbcache.NewBalancerFactory(resolver, loadbalance.NewWeightedBalancer(),
		lbcache.Options{Cacheable: false})
	return func(ctx context.Context) (string, error) {
		balancer, err := balancers.Get(ctx, rpcinfo.NewEndpointInfo("web", "", nil, nil))
		if err != nil {
			return "", err
		}
		in := balancer.GetPicker().Next(ctx, nil)
		if in == nil {
			return "", errors.New("no instance")
		}
		if zone, _ := in.Tag("zone"); zone != "b" || in.Weight() != 20 {
			return "", fmt.Errorf("the instance has the zone %q, and the weight %d", zone, in.Weight())
		}
		return fetch(ctx, in.Address().String())
	}
}
