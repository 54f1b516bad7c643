package programs

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"

	"github.com/cairn-kv/cairn/test/testtime"
)

// ServiceRegister is the register of many articles: a process keeps its address alive with a lease.
type ServiceRegister struct {
	cli           *clientv3.Client
	leaseID       clientv3.LeaseID
	keepAliveChan <-chan *clientv3.LeaseKeepAliveResponse
	key           string
	val           string
}

// NewServiceRegister registers an address.
func NewServiceRegister(
	ctx context.Context, endpoints []string, key, val string, lease int64,
) (*ServiceRegister, error) {
	cli, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: testtime.Patience,
		LogConfig: quiet()})
	if err != nil {
		return nil, err
	}
	ser := &ServiceRegister{cli: cli, key: key, val: val}
	resp, err := ser.cli.Grant(ctx, lease)
	if err != nil {
		return nil, err
	}
	if _, err := ser.cli.Put(ctx, ser.key, ser.val, clientv3.WithLease(resp.ID)); err != nil {
		return nil, err
	}
	ser.keepAliveChan, err = ser.cli.KeepAlive(ctx, resp.ID)
	ser.leaseID = resp.ID
	return ser, err
}

// ListenLeaseRespChan reads the renewals until the lease ends.
func (s *ServiceRegister) ListenLeaseRespChan(out io.Writer) {
	for leaseKeepResp := range s.keepAliveChan {
		if leaseKeepResp == nil {
			break
		}
	}
	fmt.Fprintln(out, "renewals have ended")
}

// Close ends the registration.
func (s *ServiceRegister) Close(ctx context.Context) error {
	if _, err := s.cli.Revoke(ctx, s.leaseID); err != nil {
		return err
	}
	return s.cli.Close()
}

// Register registers services and watches them.
func Register(ctx context.Context, endpoint string, out io.Writer) error {
	c, err := connect(endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	seen := c.Watch(ctx, "/web/", clientv3.WithPrefix())
	ser, err := NewServiceRegister(ctx, []string{endpoint}, "/web/node1", "localhost:8000", 5)
	if err != nil {
		return err
	}
	ev := (<-seen).Events[0]
	fmt.Fprintln(out, ev.Type, string(ev.Kv.Key), string(ev.Kv.Value), ev.IsCreate())
	ended := make(chan struct{})
	go func() { ser.ListenLeaseRespChan(out); close(ended) }()
	if err := ser.Close(ctx); err != nil {
		return err
	}
	<-ended
	ev = (<-seen).Events[0]
	fmt.Fprintln(out, ev.Type, string(ev.Kv.Key))
	return discover(ctx, c, out)
}

// discover calls servers that gRPC finds by the name of their service.
func discover(ctx context.Context, c *clientv3.Client, out io.Writer) error {
	m, err := endpoints.NewManager(c, "echo")
	if err != nil {
		return err
	}
	changes, err := m.NewWatchChannel(ctx)
	if err != nil {
		return err
	}
	for _, name := range []string{"echo/1", "echo/2"} {
		lis, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		server := grpc.NewServer()
		grpc_health_v1.RegisterHealthServer(server, health.NewServer())
		go func() { _ = server.Serve(lis) }()
		defer server.Stop()
		ep := endpoints.Endpoint{Addr: lis.Addr().String(), Metadata: map[string]any{"zone": "a"}}
		if err := m.AddEndpoint(ctx, name, ep); err != nil {
			return err
		}
		update := (<-changes)[0]
		fmt.Fprintln(out, update.Op, update.Key, update.Endpoint.Addr == ep.Addr,
			update.Endpoint.Metadata)
	}
	builder, err := resolver.NewBuilder(c)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient("etcd:///echo", grpc.WithResolvers(builder),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	if err != nil {
		return err
	}
	defer conn.Close()
	resp, err := grpc_health_v1.NewHealthClient(conn).Check(ctx,
		&grpc_health_v1.HealthCheckRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	fmt.Fprintln(out, resp.Status)
	if err := m.DeleteEndpoint(ctx, "echo/1"); err != nil {
		return err
	}
	update := (<-changes)[0]
	fmt.Fprintln(out, update.Op, update.Key)
	all, err := m.List(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, slices.Sorted(maps.Keys(all)))
	fmt.Fprintln(out, m.AddEndpoint(ctx, "elsewhere/1", endpoints.Endpoint{}))
	return nil
}

// Watches follows keys, also from the past.
func Watches(ctx context.Context, endpoint string, out io.Writer) error {
	c, err := connect(endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	for i := range 4 {
		if _, err := c.Put(ctx, "k", fmt.Sprint(i)); err != nil {
			return err
		}
	}
	if _, err := c.Delete(ctx, "k"); err != nil {
		return err
	}
	past, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	ch := c.Watch(past, "k", clientv3.WithRev(3), clientv3.WithPrevKV(),
		clientv3.WithCreatedNotify(), clientv3.WithFragment(), clientv3.WithWatchBufLog())
	fmt.Fprintln(out, "created:", (<-ch).Created)
	for seen := 0; seen < 4; {
		for _, ev := range (<-ch).Events {
			seen++
			fmt.Fprintln(out, ev.Type, string(ev.Kv.Value), ev.Kv.ModRevision,
				string(ev.PrevKv.Value), ev.IsCreate(), ev.IsModify())
		}
	}
	cancel()
	_, open := <-ch
	fmt.Fprintln(out, "open:", open)
	if _, err := c.Compact(ctx, 5); err != nil {
		return err
	}
	last := <-c.Watch(ctx, "k", clientv3.WithRev(2))
	fmt.Fprintln(out, last.Canceled, last.CompactRevision, last.Err())
	idle := c.Watch(ctx, "k")
	if err := c.RequestProgress(ctx); err != nil {
		return err
	}
	resp := <-idle
	fmt.Fprintln(out, resp.IsProgressNotify(), resp.Header.Revision)
	return nil
}

// Maintain asks for the state of the server.
func Maintain(ctx context.Context, endpoint string, out io.Writer) error {
	c, err := connect(endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	status, err := c.Status(ctx, endpoint)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, status.Version, status.Leader == status.Header.MemberId, status.Errors)
	members, err := c.MemberList(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, len(members.Members), members.Members[0].Name)
	alarms, err := c.AlarmDisarm(ctx, &clientv3.AlarmMember{})
	if err != nil {
		return err
	}
	fmt.Fprintln(out, len(alarms.Alarms))
	if _, err := c.UserAdd(ctx, "ann", "secret"); err != nil {
		return err
	}
	if _, err := c.RoleAdd(ctx, "reader"); err != nil {
		return err
	}
	kind, err := clientv3.StrToPermissionType("read")
	if err != nil {
		return err
	}
	_, err = c.RoleGrantPermission(ctx, "reader", "a", clientv3.GetPrefixRangeEnd("a"),
		clientv3.PermissionType(kind))
	if err != nil {
		return err
	}
	role, err := c.RoleGet(ctx, "reader")
	if err != nil {
		return err
	}
	p := role.Perm[0]
	fmt.Fprintln(out, p.PermType, string(p.Key), string(p.RangeEnd))
	_, err = c.UserAdd(ctx, "ann", "secret")
	fmt.Fprintln(out, err)
	if err := c.Sync(ctx); err != nil {
		return err
	}
	fmt.Fprintln(out, len(c.Endpoints()))
	return nil
}
