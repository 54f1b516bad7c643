//go:build long

package virtual_test

import (
	"context"
	"fmt"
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
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// addUser adds a user and a role, which may use the keys below their name. It returns a key there.
func (s *story) addUser(name string) string {
	s.ok(s.k.UserAdd(s.ctx, name, "pw"))
	s.ok(s.k.RoleAdd(s.ctx, name))
	s.ok(s.k.RoleGrantPermission(s.ctx, name, name+"/", name+"0",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	s.ok(s.k.UserGrantRole(s.ctx, name, name))
	s.put(name+"/1", "first")
	return name + "/1"
}

func (s *story) logIn(user string) context.Context {
	r, err := s.k.Authenticate(s.ctx, user, "pw")
	require.NoError(s.t, err)
	return metadata.AppendToOutgoingContext(s.within(time.Minute), "token", r.Token)
}

// openStreams follows the keys below a name in each way. Each function waits for the next change.
func (s *story) openStreams(ctx context.Context, name string) map[string]func() error {
	t, member := s.t, s.Members[0].URL()
	all := map[string]func() error{}
	key, end := []byte(name+"/"), []byte(name+"0")
	for way, addr := range map[string]string{"": member, " behind the proxy": s.ProxyURL()} {
		conn := s.Conn(addr)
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
	events, err := inspectpb.NewInspectClient(s.Conn(member)).Events(ctx,
		&inspectpb.EventsRequest{Ranges: []*inspectpb.Interval{{Key: key, RangeEnd: end}}})
	require.NoError(t, err)
	s.ok(events.Recv())
	all["events"] = func() error {
		for {
			if b, err := events.Recv(); err != nil || b.Count > 0 {
				return err
			}
		}
	}
	return all
}

func (s *story) requireEnded(ctx context.Context, streams map[string]func() error) {
	s.t.Helper()
	for way, next := range streams {
		require.Error(s.t, next(), "%s has got a change", way)
		require.NoError(s.t, ctx.Err(), "%s has stayed open", way)
	}
}

func TestPasswordsEndAnonymousStreams(t *testing.T) {
	tell(t, virtual.Features{Voters: 1, Proxy: true}, func(t *testing.T, s *story) {
		s.addUser("root")
		ctx := s.within(time.Minute)
		streams := s.openStreams(ctx, "root")
		s.ok(s.k.AuthEnable(s.ctx))
		s.requireEnded(ctx, streams)
	})
}

// oneWithUsers is a member with passwords, and a gRPC proxy in front of it.
var oneWithUsers = virtual.Features{Voters: 1, Proxy: true, Passwords: true}

func TestRevokedAccessEndsStreams(t *testing.T) {
	tell(t, oneWithUsers, func(t *testing.T, s *story) {
		for way, revoke := range map[string]func(name string){
			"delete-user": func(n string) { s.ok(s.k.UserDelete(s.ctx, n)) },
			"delete-role": func(n string) { s.ok(s.k.RoleDelete(s.ctx, n)) },
			"revoke-role": func(n string) { s.ok(s.k.UserRevokeRole(s.ctx, n, n)) },
			"password":    func(n string) { s.ok(s.k.UserChangePassword(s.ctx, n, "x")) },
			"revoke-permission": func(n string) {
				s.ok(s.k.RoleRevokePermission(s.ctx, n, n+"/", n+"0"))
			},
		} {
			for _, state := range []string{"idle", "busy"} {
				name := way + "-" + state
				t.Log(name)
				key, ctx := s.addUser(name), s.logIn(name)
				streams := s.openStreams(ctx, name)
				if revoke(name); state == "busy" {
					s.put(key, "secret")
				}
				s.requireEnded(ctx, streams)
			}
		}
	})
}

func TestPermittedWatchesOfAStreamGoOn(t *testing.T) {
	tell(t, oneWithUsers, func(t *testing.T, s *story) {
		keptKey, lostKey := s.addUser("shop"), s.addUser("bank")
		for _, url := range []string{s.Members[0].URL(), s.ProxyURL()} {
			s.ok(s.k.UserGrantRole(s.ctx, "shop", "bank"))
			k, err := s.NewEtcd(clientv3.Config{Endpoints: []string{url}, Username: "shop",
				Password: "pw"})
			require.NoError(t, err)
			next := clientv3.WithRev(s.get(k, keptKey).Header.Revision + 1)
			kept, lost := k.Watch(s.ctx, keptKey, next), k.Watch(s.ctx, lostKey, next)
			s.ok(s.k.UserRevokeRole(s.ctx, "shop", "bank"))
			s.put(lostKey, "secret")
			s.put(keptKey, "news")
			require.Len(t, (<-kept).Events, 1)
			last := <-lost
			require.Empty(t, last.Events)
			require.NoError(t, s.ctx.Err())
			if url != s.ProxyURL() {
				require.ErrorContains(t, last.Err(), "permission denied")
			}
		}
	})
}

func TestStreamsOutliveTheirToken(t *testing.T) {
	file, f := filepath.Join(t.TempDir(), "key"), oneWithUsers
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("k", 32)), 0o600))
	f.Configure = func(_ *virtual.Member, c *config.Config) {
		c.AuthToken = "jwt,sign-method=HS256,ttl=20s,priv-key=" + file
	}
	tell(t, f, func(t *testing.T, s *story) {
		key, ctx := s.addUser("shop"), s.logIn("shop")
		streams := s.openStreams(ctx, "shop")
		time.Sleep(21 * time.Second)
		_, err := pb.NewKVClient(s.Conn(s.Members[0].URL())).Range(ctx,
			&pb.RangeRequest{Key: []byte(key)})
		require.ErrorContains(t, err, "invalid auth token")
		s.addUser("bank")
		s.ok(s.k.UserGrantRole(s.ctx, "shop", "bank"))
		s.ok(s.k.UserDelete(s.ctx, "bank"))
		s.ok(s.k.UserChangePassword(s.ctx, "shop", "pw")) // the same one
		// Observe has to read the next leader.
		s.ok(s.k.Txn(s.ctx).Then(clientv3.OpDelete(key), clientv3.OpPut("shop/2", "")).Commit())
		for way, next := range streams {
			require.NoError(t, next(), way)
		}
	})
}

func TestAWaiterThatLosesItsAccessLeavesTheQueue(t *testing.T) {
	tell(t, oneWithUsers, func(t *testing.T, s *story) {
		for name, method := range map[string]string{"a": "/v3lockpb.Lock/Lock",
			"b": "/v3electionpb.Election/Campaign"} {
			s.addUser(name) // its key holds the lock
			ctx, conn, ended := s.logIn(name), s.Conn(s.Members[0].URL()), make(chan error, 1)
			go func() {
				ended <- conn.Invoke(ctx, method, wrapperspb.String(name), &emptypb.Empty{})
			}()
			s.await("it waits", func() bool { return s.count(name+"/") == 2 })
			s.ok(s.k.UserChangePassword(s.ctx, name, "new"))
			require.ErrorContains(t, <-ended, "invalid auth token")
			require.Equal(t, 1, s.count(name+"/"))
		}
	})
}

func TestTheSamePasswordAgainEndsNoStream(t *testing.T) {
	tell(t, oneWithUsers, func(t *testing.T, s *story) {
		key, ctx := s.addUser("shop"), s.logIn("shop")
		streams := s.openStreams(ctx, "shop")
		s.ok(s.k.UserChangePassword(s.ctx, "shop", "pw"))
		time.Sleep(2 * time.Second)
		s.put(key, "news")
		for way, next := range streams {
			require.NoError(t, next(), way)
		}
	})
}

func TestAnOldPasswordBehindTheProxyLocksNobodyOut(t *testing.T) {
	tell(t, oneWithUsers, func(t *testing.T, s *story) {
		s.addUser("shop")
		s.ok(s.k.UserChangePassword(s.ctx, "shop", "new"))
		proxy := pb.NewAuthClient(s.Conn(s.ProxyURL()))
		for range 70 {
			time.Sleep(200 * time.Millisecond)
			_, err := proxy.Authenticate(s.ctx,
				&pb.AuthenticateRequest{Name: "shop", Password: "pw"})
			require.ErrorContains(t, err, "invalid user ID or password")
		}
		s.ok(proxy.Authenticate(s.ctx, &pb.AuthenticateRequest{Name: "shop", Password: "new"}))
	})
}
