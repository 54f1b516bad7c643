//go:build long

package virtual_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

const oldStreamTTL = 10 * time.Second

// oldStreams is a story about the user "app", whose streams outlive their tokens.
type oldStreams struct {
	*story
	endpoints []string // of the members, or of the proxy
}

// tellOldStreams runs a scenario with each kind of token, at the members and through the proxy.
func tellOldStreams(t *testing.T, scenario func(t *testing.T, s oldStreams)) {
	for name, f := range map[string]virtual.Features{
		"simple": {}, "jwt": {JWT: true},
		"simple-proxy": {Proxy: true}, "jwt-proxy": {JWT: true, Proxy: true},
	} {
		t.Run(name, func(t *testing.T) { tellOldStreamsWith(t, f, scenario) })
	}
}

func tellOldStreamsWith(t *testing.T, f virtual.Features, scenario func(*testing.T, oldStreams)) {
	f.Passwords, f.TokenTTL = true, oldStreamTTL
	tell(t, f, func(t *testing.T, s *story) {
		s.ok(s.k.RoleAdd(s.ctx, "app"))
		s.ok(s.k.RoleGrantPermission(s.ctx, "app", "app/", "app0",
			clientv3.PermissionType(clientv3.PermReadWrite)))
		s.ok(s.k.UserAdd(s.ctx, "app", "app"))
		s.ok(s.k.UserGrantRole(s.ctx, "app", "app"))
		time.Sleep(time.Second) // all members know the user
		endpoints := s.URLs()
		if f.Proxy {
			endpoints = []string{s.ProxyURL()}
		}
		scenario(t, oldStreams{s, endpoints})
	})
}

func (s oldStreams) expire() { time.Sleep(2 * oldStreamTTL) }

func (s oldStreams) app() *clientv3.Client {
	k, err := s.NewEtcd(clientv3.Config{Endpoints: s.endpoints, Username: "app", Password: "app"})
	require.NoError(s.t, err)
	return k
}

// callEachEndpoint shows a new JWT to all members. A single endpoint has seen the client's logins.
func (s oldStreams) callEachEndpoint(k *clientv3.Client) {
	if s.JWT && len(s.endpoints) > 1 {
		for range s.endpoints {
			s.get(k, "app/any")
		}
	}
}

// getsNext puts a key, and checks that this is the next response of a watch.
func (s oldStreams) getsNext(w clientv3.WatchChan, key string) {
	s.t.Helper()
	rev := s.put(key, "")
	r := s.next(w)
	require.NoError(s.t, r.Err())
	require.Len(s.t, r.Events, 1)
	require.Equal(s.t, rev, r.Events[0].Kv.ModRevision)
}

func (s oldStreams) next(w clientv3.WatchChan) (r clientv3.WatchResponse) {
	s.t.Helper()
	select {
	case r = <-w:
	case <-time.After(5 * time.Second):
		require.Fail(s.t, "the watch is silent")
	}
	return r
}

// compact leaves no history for a watch that has been idle.
func (s oldStreams) compact() {
	s.put("other", "")
	s.ok(s.k.Compact(s.ctx, s.put("other", "")))
	time.Sleep(time.Second) // all members have it
}

// plainLogin is a client that logs in once, as python-etcd3 does.
type plainLogin struct {
	s    oldStreams
	conn *grpc.ClientConn
	ctx  context.Context // has the token
}

func (s oldStreams) logInOnce() plainLogin {
	conn := s.Conn(s.endpoints[0])
	r, err := pb.NewAuthClient(conn).Authenticate(s.ctx,
		&pb.AuthenticateRequest{Name: "app", Password: "app"})
	require.NoError(s.t, err)
	return plainLogin{s, conn, metadata.AppendToOutgoingContext(s.ctx, "token", r.Token)}
}

func (p plainLogin) watchStream() pb.Watch_WatchClient {
	stream, err := pb.NewWatchClient(p.conn).Watch(p.ctx)
	require.NoError(p.s.t, err)
	return stream
}

// askForWatch returns why a watch is refused, or why its stream has ended, or "".
func askForWatch(stream pb.Watch_WatchClient, key string) string {
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}}) // Recv has the error
	r, err := stream.Recv()
	if err != nil {
		return err.Error()
	}
	if r.CompactRevision != 0 {
		return "compacted" // a client would take that for the reason
	}
	return r.CancelReason
}

func renewOn(stream pb.Lease_LeaseKeepAliveClient, id clientv3.LeaseID) error {
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}) // Recv has the error
	_, err := stream.Recv()
	return err
}

func TestAnOldStreamGetsNewWatches(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		k := s.app()
		first := k.Watch(s.ctx, "app/first")
		for _, opts := range [][]clientv3.OpOption{nil, {clientv3.WithProgressNotify()}, nil} {
			s.expire()
			s.callEachEndpoint(k)
			ctx, cancel := context.WithCancel(s.ctx)
			s.getsNext(k.Watch(ctx, "app/later", opts...), "app/later")
			s.getsNext(first, "app/first")
			cancel()
		}
		require.ErrorContains(t, new(s.next(k.Watch(s.ctx, "secret"))).Err(), "permission denied")

		own, err := s.NewCairn(client.Config{Endpoints: s.endpoints, Username: "app",
			Password: "app"})
		require.NoError(t, err)
		idle := own.Watch(s.ctx, "app/own")
		s.expire()
		later := own.Watch(s.ctx, "app/own")
		s.put("app/own", "")
		require.Len(t, (<-idle).Events, 1)
		require.Len(t, (<-later).Events, 1)
		require.Empty(t, doctor.Judge(s.survey(s.Members...), time.Now()))
	})
}

func TestAnOldStreamWaitsForALock(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		k := s.app()
		s.ok(k.Put(s.ctx, "app/config", ""))
		k.Watch(s.ctx, "app/config") // right after a change of its key
		holder := concurrency.NewMutex(s.session(s.app(), 60), "app/lock")
		waiter := concurrency.NewMutex(s.session(k, 60), "app/lock")
		require.NoError(t, holder.Lock(s.ctx))
		s.expire()
		s.callEachEndpoint(k)
		time.AfterFunc(3*time.Second, func() { _ = holder.Unlock(s.ctx) })
		require.NoError(t, waiter.Lock(s.within(5*time.Second)))
	})
}

// The client would resume the idle watch at a compacted revision.
func TestAnExpiredTokenCostsNoIdleWatch(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		k := s.app()
		idle := k.Watch(s.ctx, "app/idle")
		s.expire()
		s.callEachEndpoint(k)
		s.compact()
		later := k.Watch(s.ctx, "app/later")
		if s.JWT {
			require.ErrorContains(t, new(s.next(later)).Err(), "invalid auth token")
		} else {
			s.getsNext(later, "app/later")
		}
		s.getsNext(idle, "app/idle")
		s.getsNext(k.Watch(s.ctx, "app/later"), "app/later") // now it can resume
	})
}

func TestAClientThatLogsInOnceKeepsItsStreams(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		lease := s.leased("app/leased", 600)
		p := s.logInOnce()
		watches := p.watchStream()
		require.Empty(t, askForWatch(watches, "app/first"))
		renewals, err := pb.NewLeaseClient(p.conn).LeaseKeepAlive(p.ctx)
		require.NoError(t, err)
		require.NoError(t, renewOn(renewals, lease))
		s.expire()

		if s.JWT {
			require.Contains(t, askForWatch(watches, "app/later"), "invalid auth token")
			require.ErrorIs(t, renewOn(renewals, lease), rpctypes.ErrGRPCInvalidAuthToken)
		} else {
			require.Empty(t, askForWatch(watches, "app/later"))
			require.NoError(t, renewOn(renewals, lease))
		}
		s.put("app/first", "")
		r, err := watches.Recv()
		require.NoError(t, err)
		require.Len(t, r.Events, 1)

		// The token itself is of no use any more, except for the lease that it has renewed.
		another := p.watchStream()
		for range 2 {
			require.Contains(t, askForWatch(another, "app/first"), "invalid auth token")
		}
		renewals, err = pb.NewLeaseClient(p.conn).LeaseKeepAlive(p.ctx)
		require.NoError(t, err)
		require.ErrorIs(t, renewOn(renewals, s.leased("app/other", 600)),
			rpctypes.ErrGRPCInvalidAuthToken)
		_, err = pb.NewKVClient(p.conn).Range(p.ctx, &pb.RangeRequest{Key: []byte("app/first")})
		require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	})
}

// dotnet-etcd keeps its stream without watches, and opens a new one after Unavailable.
func TestAnEmptyOldStreamGoesOnOrEnds(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		stream := s.logInOnce().watchStream()
		require.Empty(t, askForWatch(stream, "app/first"))
		cancel := &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{}}
		require.NoError(t, stream.Send(&pb.WatchRequest{RequestUnion: cancel}))
		s.ok(stream.Recv())
		s.expire()
		if s.JWT {
			require.Contains(t, askForWatch(stream, "app/later"), "code = Unavailable")
		} else {
			require.Empty(t, askForWatch(stream, "app/later"))
		}
	})
}

func TestAnUnusedStreamOutlivesItsSimpleToken(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		if s.JWT {
			return
		}
		p := s.logInOnce()
		first, second, notified := p.watchStream(), p.watchStream(), p.watchStream()
		var renewals [2]pb.Lease_LeaseKeepAliveClient
		for i := range renewals {
			var err error
			renewals[i], err = pb.NewLeaseClient(p.conn).LeaseKeepAlive(p.ctx)
			require.NoError(t, err)
		}
		s.expire()

		require.Contains(t, askForWatch(p.watchStream(), "app/x"), "invalid auth token")
		require.NoError(t, notified.Send(&pb.WatchRequest{
			RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
				Key: []byte("app/later"), ProgressNotify: true}}}))
		created, err := notified.Recv()
		require.NoError(t, err)
		require.Empty(t, created.CancelReason)
		require.Empty(t, askForWatch(first, "app/later"))
		require.Empty(t, askForWatch(second, "app/later"))
		s.put("app/later", "")
		for _, stream := range []pb.Watch_WatchClient{first, second, notified} {
			r, err := stream.Recv()
			require.NoError(t, err)
			require.Len(t, r.Events, 1)
		}
		for range 20 { // whichever stream the proxy would choose for a lease
			for _, stream := range renewals {
				require.NoError(t, renewOn(stream, s.leased("app/leased", 600)))
			}
		}
	})
}

// The client has no password, so it would come back with the same token.
func TestAStreamWithAForeignTokenKeepsItsWatches(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		if !s.JWT {
			return
		}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"username": "app",
			"revision": 1000, "exp": time.Now().Add(oldStreamTTL).Unix()}).
			SignedString([]byte(virtual.JWTKey))
		require.NoError(t, err)
		k := s.withoutPassword(token)
		first := k.Watch(s.ctx, "app/first")
		s.expire()
		require.ErrorContains(t, new(s.next(k.Watch(s.ctx, "app/x"))).Err(), "invalid auth token")
		s.getsNext(first, "app/first")
	})
}

// withoutPassword returns a Go client that cannot log in by itself.
func (s oldStreams) withoutPassword(token string) *clientv3.Client {
	k, err := clientv3.New(clientv3.Config{Endpoints: s.endpoints, Token: token,
		Logger: zap.NewNop(), DialOptions: []grpc.DialOption{s.Dialer()}})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = k.Close() })
	return k
}

func (s oldStreams) tokenFrom(k *clientv3.Client) string {
	r, err := k.Authenticate(s.ctx, "app", "app")
	require.NoError(s.t, err)
	return r.Token
}

func TestAClientWithoutAPasswordKeepsItsWatches(t *testing.T) {
	inContext := func(s oldStreams, token string) context.Context {
		return metadata.AppendToOutgoingContext(s.ctx, "token", token)
	}
	for name, connect := range map[string]func(oldStreams) (*clientv3.Client, context.Context){
		"a first login": func(s oldStreams) (*clientv3.Client, context.Context) {
			return s.withoutPassword(s.tokenFrom(s.withoutPassword(""))), s.ctx
		},
		"a login of a client with the password": func(s oldStreams) (
			*clientv3.Client, context.Context) {
			return s.withoutPassword(s.tokenFrom(s.app())), s.ctx
		},
		"tokens in contexts": func(s oldStreams) (*clientv3.Client, context.Context) {
			k := s.withoutPassword("")
			for range 2 * len(s.endpoints) {
				time.Sleep(time.Second)
				s.ok(k.Get(inContext(s, s.tokenFrom(k)), "app/any"))
				s.ok(k.Get(inContext(s, s.tokenFrom(s.app())), "app/any"))
			}
			return k, inContext(s, s.tokenFrom(k))
		},
		"the habits of etcd's proxy": func(s oldStreams) (*clientv3.Client, context.Context) {
			k := s.withoutPassword("")
			k.SetEndpoints(s.endpoints[0])
			time.Sleep(time.Second)
			require.Error(s.t, new(s.next(k.Watch(s.ctx, "__lostleader"))).Err())
			s.ok(k.Get(inContext(s, s.tokenFrom(k)), "app/any"))
			return k, inContext(s, s.tokenFrom(s.app()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			tellOldStreams(t, func(t *testing.T, s oldStreams) {
				if !s.JWT {
					return
				}
				k, ctx := connect(s)
				first := k.Watch(ctx, "app/first")
				s.expire()
				refusal := s.next(k.Watch(ctx, "app/later"))
				require.ErrorContains(t, refusal.Err(), "invalid auth token")
				s.getsNext(first, "app/first")
			})
		})
	}
}

func TestAnOldStreamLosesWhatItsUserLoses(t *testing.T) {
	for name, change := range map[string]func(s oldStreams){
		"password": func(s oldStreams) { s.ok(s.k.UserChangePassword(s.ctx, "app", "other")) },
		"user":     func(s oldStreams) { s.ok(s.k.UserDelete(s.ctx, "app")) },
		"permission": func(s oldStreams) {
			s.ok(s.k.RoleRevokePermission(s.ctx, "app", "app/", "app0"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			tellOldStreams(t, func(t *testing.T, s oldStreams) {
				lease := s.leased("app/leased", 600)
				p := s.logInOnce()
				watches := p.watchStream()
				require.Empty(t, askForWatch(watches, "app/first"))
				renewals, err := pb.NewLeaseClient(p.conn).LeaseKeepAlive(p.ctx)
				require.NoError(t, err)
				require.NoError(t, renewOn(renewals, lease))
				s.expire()

				change(s)
				time.Sleep(50 * time.Millisecond) // all members have it
				require.Contains(t, []codes.Code{codes.Unauthenticated, codes.PermissionDenied},
					status.Code(renewOn(renewals, lease)))
				s.put("app/first", "secret")
				_ = watches.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
					CreateRequest: &pb.WatchCreateRequest{Key: []byte("app/later")}}})
				r, err := watches.Recv()
				require.True(t, err != nil || r.Canceled, "%v", r)
			})
		})
	}
}

// The member never applies the change itself.
func TestASnapshotEndsTheTokensOfAnOldPassword(t *testing.T) {
	f := withOptions(func(cfg *config.Config) { cfg.SnapshotCatchupEntries = 50 })
	f.Passwords = true
	tell(t, f, func(t *testing.T, s *story) {
		behind := s.Followers()[0]
		conn := s.Conn(behind.URL())
		tokens := map[string]context.Context{}
		for _, user := range []string{"changed", "deleted", "recreated", "same"} {
			s.ok(s.k.UserAdd(s.ctx, user, "old"))
			r, err := pb.NewAuthClient(conn).Authenticate(s.ctx,
				&pb.AuthenticateRequest{Name: user, Password: "old"})
			require.NoError(t, err)
			tokens[user] = metadata.AppendToOutgoingContext(s.ctx, "token", r.Token)
		}

		behind.Isolate()
		time.Sleep(6 * time.Second) // the leader gives the connections up
		k := s.at(s.Leader())
		s.ok(k.UserChangePassword(s.ctx, "changed", "new"))
		s.ok(k.UserDelete(s.ctx, "deleted"))
		s.ok(k.UserDelete(s.ctx, "recreated"))
		s.ok(k.UserAdd(s.ctx, "recreated", "new"))
		for range 1500 {
			s.ok(k.Put(s.ctx, "other", ""))
		}
		s.Repair()
		s.logged(behind, "installed a snapshot")
		time.Sleep(5 * time.Second)
		// A token that had stayed would now work for a stranger with the same name.
		s.ok(k.UserAdd(s.ctx, "deleted", "new"))
		time.Sleep(time.Second) // all members know the user

		for user, want := range map[string]codes.Code{"same": codes.OK,
			"changed": codes.Unauthenticated, "recreated": codes.Unauthenticated,
			"deleted": codes.Unauthenticated} {
			_, err := pb.NewClusterClient(conn).MemberList(tokens[user], &pb.MemberListRequest{})
			require.Equal(t, want, status.Code(err), user)
		}
	})
}

func TestTheLogAndTheDoctorNameAClientThatKeepsItsToken(t *testing.T) {
	tellOldStreams(t, func(t *testing.T, s oldStreams) {
		p := s.logInOnce()
		s.expire()
		const seconds = 30
		for range 10 * seconds {
			ctx, cancel := context.WithCancel(p.ctx)
			stream := plainLogin{s, p.conn, ctx}.watchStream()
			require.Contains(t, askForWatch(stream, "app/x"), "invalid auth token")
			cancel()
			time.Sleep(100 * time.Millisecond)
		}
		require.Contains(t, s.findingOf("refused-tokens").What, "from 127.")
		lines := 0
		for _, m := range s.Members {
			n := strings.Count(s.log(m).String(), "refused a token")
			require.LessOrEqual(t, n, seconds+5)
			lines += n
		}
		require.Positive(t, lines)

		time.Sleep(2 * time.Minute)
		require.Empty(t, doctor.Judge(s.survey(s.Members...), time.Now()))
	})
}
