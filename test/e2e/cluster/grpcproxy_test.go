//go:build e2e && unix

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// startProxy starts "cairn COMMAND start" in front of members, and returns its address. It must end
// without an error when the test has ended.
func startProxy(t *testing.T, command string, members []*process.Member, flags ...string) string {
	t.Helper()
	addr := process.FreeAddr(t)
	args := []string{command, "start", "--listen-addr", addr, "--endpoints"}
	var urls []string
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	args = append(append(args, strings.Join(urls, ",")), flags...)
	if command == "grpc-proxy" {
		args = append(args, "--advertise-client-url", addr)
	}
	proxy := process.Background(t, process.Binary, args...)
	t.Cleanup(func() {
		proxy.End()
		proxy.AwaitSuccess(t)
	})
	testtime.Until(t, "the proxy", func() bool {
		return strings.Contains(proxy.Printed(), "ready to proxy") ||
			strings.Contains(proxy.Printed(), "started gRPC proxy")
	})
	return addr
}

func dialProxy(t *testing.T, addr string, change ...func(*clientv3.Config)) *clientv3.Client {
	t.Helper()
	cfg := clientv3.Config{Endpoints: []string{addr}, DialTimeout: testtime.Patience}
	for _, f := range change {
		f(&cfg)
	}
	c, err := clientv3.New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// The gateway leads clients to the members that run.
func TestGateway(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	addr := startProxy(t, "gateway", g.Members)
	for _, m := range g.Members {
		m.Kill()
		c := dialProxy(t, addr)
		_, err := c.Put(testtime.Context(t), "k", m.Name)
		require.NoError(t, err)
		m.Start()
	}
}

func TestGRPCProxy(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	members := []*process.Member{m}
	direct := m.Connect()
	addr := startProxy(t, "grpc-proxy", members)
	c := dialProxy(t, addr)

	t.Run("answers", func(t *testing.T) {
		ctx := testtime.Context(t)
		put := clientv3.OpPut("a/1", "x", clientv3.WithPrevKV())
		exists := []clientv3.Cmp{clientv3.Compare(clientv3.Version("a/1"), ">", 0)}
		txn := clientv3.OpTxn(exists, []clientv3.Op{clientv3.OpGet("a/1"),
			clientv3.OpTxn(nil, []clientv3.Op{put}, nil)}, nil)
		_, err := c.Do(ctx, put)
		require.NoError(t, err)
		_, err = c.Do(ctx, txn)
		require.NoError(t, err)
		for _, op := range []clientv3.Op{
			clientv3.OpGet("a/", clientv3.WithPrefix()),
			clientv3.OpGet("a/1", clientv3.WithSerializable(), clientv3.WithRev(2)),
			clientv3.OpGet("a/1", clientv3.WithRev(99)), clientv3.OpGet(""),
			clientv3.OpPut("k", "v", clientv3.WithLease(99))} {
			want, wantErr := direct.Do(ctx, op)
			got, err := c.Do(ctx, op)
			require.Equal(t, wantErr, err)
			if err == nil {
				wantGet, gotGet := (*pb.RangeResponse)(want.Get()), (*pb.RangeResponse)(got.Get())
				require.True(t, proto.Equal(wantGet, gotGet))
			}
		}
		list, err := c.MemberList(ctx)
		require.NoError(t, err)
		require.Equal(t, []string{addr}, list.Members[0].ClientURLs)
		snapshot, err := c.Snapshot(ctx)
		require.NoError(t, err)
		n, err := io.Copy(io.Discard, snapshot)
		require.NoError(t, err)
		require.Positive(t, n)
	})
	t.Run("watches", func(t *testing.T) { testSharedWatches(t, c, direct, addr) })
	t.Run("slow client", func(t *testing.T) { testSlowClient(t, c, direct) })
	t.Run("watch errors", func(t *testing.T) {
		ctx := testtime.Context(t)
		now, err := c.Put(ctx, "w", "1")
		require.NoError(t, err)
		_, err = c.Compact(ctx, now.Header.Revision)
		require.NoError(t, err)
		resp := <-c.Watch(ctx, "w", clientv3.WithRev(1))
		require.Equal(t, now.Header.Revision, resp.CompactRevision)
		require.ErrorIs(t, resp.Err(), rpctypes.ErrCompacted)
	})
	t.Run("progress", func(t *testing.T) {
		ctx := testtime.Context(t)
		w := c.Watch(ctx, "p", clientv3.WithCreatedNotify())
		require.True(t, (<-w).Created)
		now, err := direct.Put(ctx, "other", "1")
		require.NoError(t, err)
		require.NoError(t, c.RequestProgress(ctx))
		resp := <-w
		require.True(t, resp.IsProgressNotify())
		require.GreaterOrEqual(t, resp.Header.Revision, now.Header.Revision)
	})
	t.Run("leases", func(t *testing.T) {
		ctx := testtime.Context(t)
		var sessions []*concurrency.Session
		for range 5 {
			s, err := concurrency.NewSession(dialProxy(t, addr), concurrency.WithTTL(60))
			require.NoError(t, err)
			sessions = append(sessions, s)
			ttl, err := direct.TimeToLive(ctx, s.Lease())
			require.NoError(t, err)
			require.Positive(t, ttl.TTL)
		}
		require.NoError(t, concurrency.NewMutex(sessions[0], "lock").Lock(ctx))
		_, err := c.KeepAliveOnce(ctx, 12345)
		require.ErrorIs(t, err, rpctypes.ErrLeaseNotFound)
		for _, s := range sessions {
			require.NoError(t, s.Close())
		}
	})
	t.Run("namespace", func(t *testing.T) { testNamespace(t, direct, members) })
	t.Run("registered", func(t *testing.T) {
		var want, got []string
		var last *clientv3.Client
		for range 2 {
			addr := startProxy(t, "grpc-proxy", members, "--resolver-prefix", "proxies",
				"--resolver-ttl", "60")
			want, last = append(want, addr), dialProxy(t, addr)
		}
		testtime.Until(t, "the list of proxies", func() bool {
			list, err := last.MemberList(testtime.Context(t))
			require.NoError(t, err)
			got = nil
			for _, m := range list.Members {
				got = append(got, m.ClientURLs...)
			}
			return len(got) == len(want)
		})
		require.ElementsMatch(t, want, got)
	})
	t.Run("pages", func(t *testing.T) {
		for path, want := range map[string]string{
			"/health":        `{"health":"true","reason":""}`,
			"/proxy/health":  `{"health":"true","reason":""}`,
			"/metrics":       "etcd_server_has_leader 1",
			"/proxy/metrics": `grpc_server_started_total{grpc_method="Watch"`,
		} {
			require.Contains(t, page(t, "http://"+addr+path), want)
		}
	})
}

func page(t *testing.T, url string) string {
	resp, err := http.Get(url) //nolint:noctx // a test
	require.NoError(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return string(b)
}

// testSharedWatches lets watches begin at any time between writes. Each of them gets each event
// once, although most of them share one watch of the cluster.
func testSharedWatches(t *testing.T, c, direct *clientv3.Client, addr string) {
	const writes, watches = 300, 20
	ctx := testtime.Context(t)
	first, err := direct.Put(ctx, "s", "0")
	require.NoError(t, err)
	var all sync.WaitGroup
	begin := make([]chan struct{}, watches) // closed one after the other between the writes
	for i := range watches {
		begin[i] = make(chan struct{})
		all.Go(func() {
			own := c
			if i%4 == 0 {
				own = dialProxy(t, addr)
			}
			<-begin[i]
			opts := []clientv3.OpOption{clientv3.WithCreatedNotify()}
			next := first.Header.Revision
			if i%2 == 0 {
				opts = append(opts, clientv3.WithRev(next))
			}
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			for resp := range own.Watch(ctx, "s", opts...) {
				if resp.Created && i%2 == 1 {
					next = resp.Header.Revision + 1
				}
				for _, ev := range resp.Events {
					if ev.Kv.ModRevision != next {
						t.Errorf("watch %d: event %d instead of %d", i, ev.Kv.ModRevision, next)
						return
					}
					next++
				}
				if next > first.Header.Revision+writes {
					return
				}
			}
			t.Errorf("watch %d has ended at %d", i, next)
		})
	}
	for i := range writes {
		if i%10 == 0 && i/10 < watches {
			close(begin[i/10])
		}
		_, err := direct.Put(ctx, "s", fmt.Sprint(i))
		require.NoError(t, err)
	}
	all.Wait()
	require.NotContains(t, page(t, "http://"+addr+"/proxy/metrics"),
		"etcd_grpc_proxy_events_coalescing_total 0\n")
}

// testSlowClient has a client that does not read while the others do. It misses nothing.
func testSlowClient(t *testing.T, c, direct *clientv3.Client) {
	const writes = 300
	ctx := testtime.Context(t)
	slow, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
	require.NoError(t, err)
	require.NoError(t, slow.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("slow")}}}))
	_, err = slow.Recv()
	require.NoError(t, err)
	fast := c.Watch(ctx, "slow", clientv3.WithCreatedNotify())
	require.True(t, (<-fast).Created)
	value := strings.Repeat("v", 20_000)
	for range writes {
		_, err := direct.Put(ctx, "slow", value)
		require.NoError(t, err)
		require.NotEmpty(t, (<-fast).Events)
	}
	for n := int64(1); n <= writes; {
		r, err := slow.Recv()
		require.NoError(t, err)
		for _, ev := range r.Events {
			require.Equal(t, n, ev.Kv.Version)
			n++
		}
	}
}

func testNamespace(t *testing.T, direct *clientv3.Client, members []*process.Member) {
	ctx := testtime.Context(t)
	c := dialProxy(t, startProxy(t, "grpc-proxy", members, "--namespace", "ns/"))
	changes := c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithPrevKV())
	lease, err := c.Grant(ctx, 60)
	require.NoError(t, err)
	for range 2 {
		_, err = c.Put(ctx, "k", "v", clientv3.WithLease(lease.ID))
		require.NoError(t, err)
	}
	_, err = direct.Put(ctx, "outside", "v", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	stored, err := direct.Get(ctx, "ns/k")
	require.NoError(t, err)
	require.Len(t, stored.Kvs, 1)
	for range 2 {
		ev := (<-changes).Events[0]
		require.Equal(t, "k", string(ev.Kv.Key))
		if ev.PrevKv != nil {
			require.Equal(t, "k", string(ev.PrevKv.Key))
		}
	}
	ttl, err := c.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	require.NoError(t, err)
	require.Equal(t, [][]byte{[]byte("k")}, ttl.Keys)
	get := clientv3.OpGet("", clientv3.WithPrefix())
	txn, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Value("k"), "=", "v")).
		Then(clientv3.OpTxn(nil, []clientv3.Op{get}, nil),
			clientv3.OpDelete("", clientv3.WithFromKey(), clientv3.WithPrevKV())).Commit()
	require.NoError(t, err)
	require.True(t, txn.Succeeded)
	nested := txn.Responses[0].GetResponseTxn().Responses[0].GetResponseRange()
	require.Len(t, nested.Kvs, 1)
	require.Equal(t, "k", string(nested.Kvs[0].Key))
	require.Equal(t, "k", string(txn.Responses[1].GetResponseDeleteRange().PrevKvs[0].Key))
	left, err := direct.Get(ctx, "outside")
	require.NoError(t, err)
	require.Len(t, left.Kvs, 1)
	_, err = c.Get(ctx, "")
	require.ErrorIs(t, err, rpctypes.ErrEmptyKey)
}

// Users who share a proxy do not get each other's data.
func TestGRPCProxyKeepsUsersApart(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	direct, ctx := m.Connect(), testtime.Context(t)
	for _, user := range []string{"root", "reader", "nobody"} {
		_, err := direct.UserAdd(ctx, user, "pw")
		require.NoError(t, err)
	}
	_, err := direct.RoleAdd(ctx, "reads")
	require.NoError(t, err)
	_, err = direct.RoleGrantPermission(ctx, "reads", "k", "",
		clientv3.PermissionType(clientv3.PermRead))
	require.NoError(t, err)
	_, err = direct.UserGrantRole(ctx, "reader", "reads")
	require.NoError(t, err)
	_, err = direct.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	_, err = direct.AuthEnable(ctx)
	require.NoError(t, err)
	addr := startProxy(t, "grpc-proxy", []*process.Member{m})
	as := func(user string) *clientv3.Client {
		return dialProxy(t, addr, func(c *clientv3.Config) { c.Username, c.Password = user, "pw" })
	}
	root, reader, nobody := as("root"), as("reader"), as("nobody")
	events := reader.Watch(ctx, "k", clientv3.WithCreatedNotify())
	require.True(t, (<-events).Created)
	for _, c := range []*clientv3.Client{nobody, dialProxy(t, addr)} {
		refused := <-c.Watch(ctx, "k", clientv3.WithCreatedNotify())
		require.True(t, refused.Canceled)
		require.Error(t, refused.Err())
		_, err = c.Get(ctx, "k", clientv3.WithSerializable())
		require.Error(t, err)
	}
	_, err = root.Put(ctx, "k", "v")
	require.NoError(t, err)
	require.Len(t, (<-events).Events, 1)
	_, err = reader.Put(ctx, "k", "v")
	require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)

	// A restart makes the tokens invalid. Clients log in again, and miss nothing.
	m.Stop()
	m.Start()
	_, err = root.Put(ctx, "k", "w")
	require.NoError(t, err)
	require.Equal(t, "w", string((<-events).Events[0].Kv.Value))
}

// The proxy of the v2 API serves the v3 API on the same port.
func TestV2ProxyServesV3(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	initial := "default=" + m.PeerURL()
	proxy := process.NewMember(t, "p", "--proxy", "on", "--initial-cluster", initial)
	proxy.Start()
	ctx := testtime.Context(t)
	_, err := proxy.Connect().Put(ctx, "k", "v")
	require.NoError(t, err)
	resp, err := http.Post(proxy.URL()+"/v3/kv/range", "application/json", //nolint:noctx // a test
		strings.NewReader(`{"key":"aw=="}`))
	require.NoError(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Contains(t, string(b), `"value":"dg=="`)

	reads := process.NewMember(t, "r", "--proxy", "readonly", "--initial-cluster", initial)
	reads.Start()
	got, err := reads.Connect().Get(ctx, "k")
	require.NoError(t, err)
	require.Len(t, got.Kvs, 1)
	_, err = reads.Connect().Put(ctx, "k", "v")
	require.ErrorContains(t, err, "this proxy is read-only")
	proxy.Stop()
	reads.Stop()
}
