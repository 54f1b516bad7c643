//go:build e2e && linux

package usecases

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/relay"
	"github.com/cairn-kv/cairn/test/testtime"
)

var leaseID = regexp.MustCompile(`^lease ([0-9a-f]+) granted with TTL\(5s\)$`)

// TestRegistryWithEtcdctl: services register, are found and expire with their leases, only with
// etcdctl.
func TestRegistryWithEtcdctl(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	granted := func() string {
		m := leaseID.FindStringSubmatch(run(t, g, "lease", "grant", "5"))
		require.NotNil(t, m)
		return m[1]
	}
	id := granted()
	require.Equal(t, "OK", run(t, g, "put", "--lease="+id, "services/web/10.0.0.1:8080",
		`{"addr":"10.0.0.1:8080"}`))
	began := time.Now()
	alive := ctl(t, g, "lease", "keep-alive", id)
	line := fmt.Sprintf("lease %s keepalived with TTL(5)\n", id)
	testtime.Until(t, "four renewals", func() bool {
		return strings.Count(alive.out.String(), line) >= 4
	})
	// The first renewal happens at once, and three more follow.
	require.Greater(t, time.Since(began), 2500*time.Millisecond)

	c := g.Connect()
	have := get(t, c, "services/web/", clientv3.WithPrefix())
	require.Len(t, have.Kvs, 1)
	consumer := ctl(t, g, "watch", "--prefix", "services/web/",
		fmt.Sprintf("--rev=%d", have.Header.Revision+1))
	process.AwaitMore(t, "renewals", func() int64 {
		return int64(strings.Count(alive.out.String(), line))
	}, 2)
	require.Empty(t, consumer.out.String(), "renewals are not events")
	require.Equal(t, have.Header.Revision, get(t, c, "none").Header.Revision)

	id2 := fmt.Sprintf("%x", grant(t, c, 600))
	for _, k := range []string{"10.0.0.2:8080", "10.0.0.2:8081"} {
		run(t, g, "put", "--lease="+id2, "services/web/"+k, "v")
	}
	consumer.says("PUT\nservices/web/10.0.0.2:8080\nv\nPUT\nservices/web/10.0.0.2:8081\nv\n")
	left := run(t, g, "lease", "timetolive", id, "--keys")
	require.Regexp(t, `^lease `+id+` granted with TTL\(5s\), remaining\([0-5]s\), attached keys\(\[services/web/10.0.0.1:8080\]\)$`, left)

	run(t, g, "lease", "revoke", id2)
	consumer.says("DELETE\nservices/web/10.0.0.2:8080\n\nDELETE\nservices/web/10.0.0.2:8081\n")
	alive.stop(syscall.SIGKILL)
	consumer.says("DELETE\nservices/web/10.0.0.1:8080\n")
	require.Equal(t, fmt.Sprintf("lease %s already expired", id), run(t, g, "lease", "timetolive", id))
	n, err := strconv.ParseInt(id, 16, 64)
	require.NoError(t, err)
	for _, m := range g.Members {
		r, err := g.Connect(m).TimeToLive(testtime.Context(t), clientv3.LeaseID(n))
		require.NoError(t, err)
		require.EqualValues(t, -1, r.TTL)
	}
}

// echoServer is a gRPC server that registers itself, in a separate process. spec has the form
// "client URLs|name|address".
func echoServer(spec string) {
	part := strings.Split(spec, "|")
	l, err := net.Listen("tcp", part[2])
	if err != nil {
		panic(err)
	}
	s := grpc.NewServer()
	healthpb.RegisterHealthServer(s, health.NewServer())
	go func() { _ = s.Serve(l) }()

	c, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(part[0], ","),
		Logger: zap.NewNop()})
	if err != nil {
		panic(err)
	}
	m, err := endpoints.NewManager(c, part[1])
	if err != nil {
		panic(err)
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	key := part[1] + "/" + part[2]
	for stop.Err() == nil {
		if id, alive := register(stop, c, m, key, part[2]); alive != nil {
			for range alive { // the channel is closed when the lease is lost
			}
			if stop.Err() != nil {
				ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
				_ = m.DeleteEndpoint(ctx, key)
				_, _ = c.Revoke(ctx, id)
				cancel()
			}
		}
		time.Sleep(100 * time.Millisecond) // real time: the pause between two registrations
	}
	s.GracefulStop()
}

func register(ctx context.Context, c *clientv3.Client, m endpoints.Manager, key, addr string) (
	clientv3.LeaseID, <-chan *clientv3.LeaseKeepAliveResponse) {
	// real time: an attempt that times out is repeated
	try, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	r, err := c.Grant(try, 5)
	if err != nil {
		return 0, nil
	}
	if err = m.AddEndpoint(try, key, endpoints.Endpoint{Addr: addr},
		clientv3.WithLease(r.ID)); err != nil {
		return 0, nil
	}
	alive, err := c.KeepAlive(ctx, r.ID)
	if err != nil {
		return 0, nil
	}
	return r.ID, alive
}

// TestRegistryOfGRPCServers: gRPC servers register themselves, and a client finds them, with the
// naming packages of etcd's client.
func TestRegistryOfGRPCServers(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	var urls []string
	for _, m := range g.Members {
		urls = append(urls, m.URL())
	}
	type server struct {
		addr string
		cmd  *exec.Cmd
	}
	start := func(via string) *server {
		s := &server{addr: ports.Free(t)}
		s.cmd = exec.Command(os.Args[0])
		s.cmd.Env = append(os.Environ(), "CAIRN_ECHO_SERVER="+via+"|echo|"+s.addr)
		s.cmd.Stderr = os.Stderr
		s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		require.NoError(t, s.cmd.Start())
		t.Cleanup(func() { _ = s.cmd.Process.Kill(); _ = s.cmd.Wait() })
		return s
	}
	c := g.Connect()
	keys := func() (out []string) {
		for _, kv := range get(t, c, "echo/", clientv3.WithPrefix()).Kvs {
			out = append(out, strings.TrimPrefix(string(kv.Key), "echo/"))
		}
		return out
	}
	listed := func(s *server) func() bool {
		return func() bool { return strings.Contains(strings.Join(keys(), " ")+" ", s.addr+" ") }
	}
	unlisted := func(s *server) func() bool { return func() bool { return !listed(s)() } }

	all := strings.Join(urls, ",")
	one, two, three := start(all), start(all), start(all)
	for _, s := range []*server{one, two, three} {
		testtime.Until(t, fmt.Sprintf("%s is registered", s.addr), listed(s))
	}
	require.Len(t, keys(), 3)

	// The resolver uses another connection to the cluster than the test.
	b, err := resolver.NewBuilder(g.Connect())
	require.NoError(t, err)
	conn, err := grpc.NewClient("etcd:///echo", grpc.WithResolvers(b),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}]}`))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	echo := healthpb.NewHealthClient(conn)
	call := func() (string, error) {
		var p peer.Peer
		_, err := echo.Check(testtime.Context(t), &healthpb.HealthCheckRequest{},
			grpc.Peer(&p), grpc.WaitForReady(true))
		if err != nil {
			return "", err
		}
		return p.Addr.String(), nil
	}
	serving := func(who ...*server) func() bool {
		return func() bool {
			seen := map[string]bool{}
			for range 3 * len(who) {
				if addr, err := call(); err == nil {
					seen[addr] = true
				}
			}
			ok := len(seen) == len(who)
			for _, s := range who {
				ok = ok && seen[s.addr]
			}
			return ok
		}
	}
	spread := func(n int, who ...*server) {
		t.Helper()
		by := map[string]int{}
		for range n {
			addr, err := call()
			require.NoError(t, err)
			by[addr]++
		}
		for _, s := range who {
			require.LessOrEqual(t, math.Abs(float64(by[s.addr]-n/len(who))), 2.0, "%v", by)
		}
	}
	testtime.Until(t, "the client calls all three", serving(one, two, three))
	spread(300, one, two, three)

	// One server is stopped.
	require.NoError(t, two.cmd.Process.Signal(syscall.SIGTERM))
	testtime.Until(t, "who has stopped is gone", unlisted(two))
	spread(200, one, three)

	// One server is killed.
	require.NoError(t, three.cmd.Process.Kill())
	testtime.Until(t, "who was killed is gone", unlisted(three))
	spread(100, one)

	// A new server starts.
	four := start(all)
	testtime.Until(t, "the new one is registered", listed(four))
	testtime.Until(t, "the client calls the new one", serving(one, four))

	// The leader of the cluster is killed while clients call the servers.
	var calls atomic.Int64
	traffic, end := context.WithCancel(context.Background())
	var done sync.WaitGroup
	for range 4 {
		done.Go(func() {
			for traffic.Err() == nil {
				_, err := call()
				if err == nil {
					calls.Add(1)
				}
				time.Sleep(5 * time.Millisecond) // real time: the pace of the load
			}
		})
	}
	lead := g.Leader()
	lead.Kill()
	g.Leader()
	lead.Start()
	process.AwaitMore(t, "calls", calls.Load, 100)
	end()
	done.Wait()
	testtime.Until(t, "the client calls both servers", serving(one, four))

	// One server cannot reach the cluster for longer than its TTL.
	var addrs []string
	for _, m := range g.Members {
		addrs = append(addrs, m.Client)
	}
	var way relay.Link
	via := "http://" + way.Listen(t, addrs...)
	five := start(via)
	testtime.Until(t, "who goes through the gate is registered", listed(five))
	way.Cut()
	testtime.Until(t, "who is cut off is gone", unlisted(five))
	way.Mend()
	testtime.Until(t, "who was cut off is back", listed(five))
	testtime.Until(t, "the client calls it again", serving(one, four, five))
}
