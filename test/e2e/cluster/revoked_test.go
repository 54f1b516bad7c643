//go:build e2e

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/process"
)

// guardedMember is a member with users, and a gRPC proxy in front of it.
type guardedMember struct {
	*process.Member
	proxy string
	root  *clientv3.Client
}

func succeeds(t *testing.T) func(any, error) {
	return func(_ any, err error) { t.Helper(); require.NoError(t, err) }
}

func loggedInAs(user string) func(*clientv3.Config) {
	return func(c *clientv3.Config) { c.Username, c.Password = user, "pw" }
}

func startGuarded(t *testing.T, flags ...string) *guardedMember {
	m := &guardedMember{Member: process.StartSingle(t, append(flags, "--bcrypt-cost", "4")...)}
	m.proxy = startProxy(t, "grpc-proxy", []*process.Member{m.Member})
	m.root = m.Connect()
	m.addUser(t, "root")
	return m
}

func (m *guardedMember) enable(t *testing.T) {
	succeeds(t)(m.root.AuthEnable(within(t, patience)))
	m.root = m.Connect(loggedInAs("root"))
}

// addUser adds a user and a role, which may use the keys below their name. It returns a key there.
func (m *guardedMember) addUser(t *testing.T, name string) string {
	ctx, ok := within(t, patience), succeeds(t)
	ok(m.root.UserAdd(ctx, name, "pw"))
	ok(m.root.RoleAdd(ctx, name))
	ok(m.root.RoleGrantPermission(ctx, name, name+"/", name+"0",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	ok(m.root.UserGrantRole(ctx, name, name))
	ok(m.root.Put(ctx, name+"/1", "first"))
	return name + "/1"
}

func (m *guardedMember) logIn(t *testing.T, user string) context.Context {
	r, err := m.Connect().Authenticate(within(t, patience), user, "pw")
	require.NoError(t, err)
	return metadata.AppendToOutgoingContext(within(t, patience), "token", r.Token)
}

// openStreams follows the keys below a name in each way. Each function waits for the next change.
func (m *guardedMember) openStreams(
	ctx context.Context, t *testing.T, name string,
) map[string]func() error {
	all := map[string]func() error{}
	key, end := []byte(name+"/"), []byte(name+"0")
	for way, addr := range map[string]string{"": m.Client, " behind the proxy": m.proxy} {
		conn := dialProxy(t, addr).ActiveConnection()
		w, err := pb.NewWatchClient(conn).Watch(ctx)
		require.NoError(t, err)
		require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: key, RangeEnd: end}}}))
		all["watch"+way] = func() error {
			r, err := w.Recv()
			if r.GetCanceled() {
				return fmt.Errorf("canceled: %s", r.CancelReason)
			}
			return err
		}
		o, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true},
			"/v3electionpb.Election/Observe")
		require.NoError(t, err)
		require.NoError(t, o.SendMsg(wrapperspb.String(name)))
		require.NoError(t, o.CloseSend())
		all["observe"+way] = func() error { return o.RecvMsg(&emptypb.Empty{}) }
	}
	for way, next := range all {
		require.NoError(t, next(), way)
	}
	events, err := inspectpb.NewInspectClient(m.Connect().ActiveConnection()).Events(ctx,
		&inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{Key: key, RangeEnd: end}}})
	require.NoError(t, err)
	succeeds(t)(events.Recv())
	all["events"] = func() error {
		for {
			if b, err := events.Recv(); err != nil || b.Count > 0 {
				return err
			}
		}
	}
	return all
}

func requireEnded(ctx context.Context, t *testing.T, streams map[string]func() error) {
	began := time.Now()
	for way, next := range streams {
		require.Error(t, next(), "%s has got a change", way)
		require.NoError(t, ctx.Err(), "%s has stayed open", way)
	}
	t.Logf("all streams have ended after %v", time.Since(began))
}

func TestRevokedAccessEndsStreams(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	ctx := within(t, patience)
	anonymous := m.openStreams(ctx, t, "root")
	m.enable(t)
	requireEnded(ctx, t, anonymous)

	for way, revoke := range map[string]func(name string) (any, error){
		"delete-user": func(n string) (any, error) { return m.root.UserDelete(ctx, n) },
		"delete-role": func(n string) (any, error) { return m.root.RoleDelete(ctx, n) },
		"revoke-role": func(n string) (any, error) { return m.root.UserRevokeRole(ctx, n, n) },
		"password": func(n string) (any, error) {
			return m.root.UserChangePassword(ctx, n, "x")
		},
		"revoke-permission": func(n string) (any, error) {
			return m.root.RoleRevokePermission(ctx, n, n+"/", n+"0")
		},
	} {
		for _, state := range []string{"idle", "busy"} {
			name := way + "-" + state
			t.Run(name, func(t *testing.T) {
				key := m.addUser(t, name)
				ctx := m.logIn(t, name)
				streams := m.openStreams(ctx, t, name)
				succeeds(t)(revoke(name))
				if state == "busy" {
					succeeds(t)(m.root.Put(within(t, patience), key, "secret"))
				}
				requireEnded(ctx, t, streams)
			})
		}
	}
}

func TestPermittedWatchesOfAStreamGoOn(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	ctx, ok := within(t, patience), succeeds(t)
	keptKey, lostKey := m.addUser(t, "shop"), m.addUser(t, "bank")
	m.enable(t)
	for _, addr := range []string{m.Client, m.proxy} {
		ok(m.root.UserGrantRole(ctx, "shop", "bank"))
		c := dialProxy(t, addr, loggedInAs("shop"))
		r, err := c.Get(ctx, keptKey)
		require.NoError(t, err)
		next := clientv3.WithRev(r.Header.Revision + 1)
		kept, lost := c.Watch(ctx, keptKey, next), c.Watch(ctx, lostKey, next)
		ok(m.root.UserRevokeRole(ctx, "shop", "bank"))
		ok(m.root.Put(ctx, lostKey, "secret"))
		ok(m.root.Put(ctx, keptKey, "news"))
		require.Len(t, (<-kept).Events, 1)
		last := <-lost
		require.Empty(t, last.Events)
		require.NoError(t, ctx.Err())
		if addr == m.Client {
			require.ErrorContains(t, last.Err(), "permission denied")
		}
	}
}

func TestStreamsOutliveTheirToken(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("k", 32)), 0o600))
	m := startGuarded(t, "--auth-token", "jwt,sign-method=HS256,ttl=20s,priv-key="+file)
	key := m.addUser(t, "shop")
	m.enable(t)
	ctx, ok := m.logIn(t, "shop"), succeeds(t)
	streams := m.openStreams(ctx, t, "shop")
	kv := pb.NewKVClient(m.Connect().ActiveConnection())
	require.Eventually(t, func() bool {
		_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(key)})
		return err != nil
	}, patience, 100*time.Millisecond)

	ctx = within(t, patience)
	m.addUser(t, "bank")
	ok(m.root.UserGrantRole(ctx, "shop", "bank"))
	ok(m.root.UserDelete(ctx, "bank"))
	// Observe has to read the next leader.
	ok(m.root.Txn(ctx).Then(clientv3.OpDelete(key), clientv3.OpPut("shop/2", "")).Commit())
	for way, next := range streams {
		require.NoError(t, next(), way)
	}
}

func TestRevokedAccessEndsWatchesOfV2(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--enable-v2", "--bcrypt-cost", "4")
	call := func(user, method, path, body string) *bufio.Reader {
		q, err := http.NewRequestWithContext(within(t, patience), method, m.URL()+"/v2/"+path,
			strings.NewReader(body))
		require.NoError(t, err)
		q.SetBasicAuth(user, "pw")
		r, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Body.Close() })
		require.Less(t, r.StatusCode, 300, path)
		return bufio.NewReader(r.Body)
	}
	call("root", "PUT", "auth/users/root", `{"user":"root","password":"pw"}`)
	call("root", "PUT", "auth/enable", "")
	call("root", "PUT", "auth/roles/r", `{"role":"r","permissions":{"kv":{"read":["/k"]}}}`)
	watches := map[string]*bufio.Reader{}
	for _, user := range []string{"a", "b", "c", "stays"} {
		call("root", "PUT", "auth/users/"+user, `{"user":"`+user+`","password":"pw","roles":["r"]}`)
		watches[user] = call(user, "GET", "keys/k?wait=true&stream=true", "")
	}
	ended := func(user string) {
		line, err := watches[user].ReadString('\n')
		require.Equal(t, io.EOF, err, line)
	}
	call("root", "DELETE", "auth/users/a", "")
	ended("a")
	call("root", "PUT", "auth/users/b", `{"user":"b","revoke":["r"]}`)
	call("root", "PUT", "auth/users/c", `{"user":"c","password":"new"}`)
	call("root", "PUT", "keys/k?value=secret", "")
	ended("b")
	ended("c")
	line, err := watches["stays"].ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "secret")
}

func TestAWaiterThatLosesItsAccessLeavesTheQueue(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	m.enable(t)
	for name, method := range map[string]string{"a": "/v3lockpb.Lock/Lock",
		"b": "/v3electionpb.Election/Campaign"} {
		m.addUser(t, name) // its key holds the lock
		ctx, conn, ended := m.logIn(t, name), m.Connect().ActiveConnection(), make(chan error, 1)
		go func() { ended <- conn.Invoke(ctx, method, wrapperspb.String(name), &emptypb.Empty{}) }()
		keys := func() int64 {
			r, err := m.root.Get(within(t, patience), name+"/", clientv3.WithPrefix())
			require.NoError(t, err)
			return r.Count
		}
		require.Eventually(t, func() bool { return keys() == 2 }, patience, 10*time.Millisecond)
		succeeds(t)(m.root.UserChangePassword(within(t, patience), name, "new"))
		require.ErrorContains(t, <-ended, "invalid auth token")
		require.EqualValues(t, 1, keys())
	}
}
