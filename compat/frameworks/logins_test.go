package frameworks

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/zeromicro/go-zero/core/discov"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	user, password = "root", "secret"
	tokenTTL       = 3 * time.Second
)

// secured is a server with a password, whose tokens soon expire.
type secured struct {
	*process.Server
	admin *clientv3.Client
	// refuses is set if a stream gets no new watch after its token has expired.
	refuses bool
}

// withEachServer runs a test on etcd and on cairn, with both kinds of tokens.
func withEachServer(t *testing.T, test func(*testing.T, secured)) {
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte("a key for tests"), 0o600))
	for _, program := range []process.Program{etcd, cairn} {
		for kind, option := range map[string]string{"simple": "simple",
			"jwt": "jwt,sign-method=HS256,ttl=" + tokenTTL.String() + ",priv-key=" + key} {
			t.Run(string(program.Kind)+"/"+kind, func(t *testing.T) {
				t.Parallel()
				server := startServer(t, program, "--bcrypt-cost", "4", "--auth-token", option,
					"--auth-token-ttl", "3")
				open := connect(t, server.Addr, "", "")
				_, err := open.UserAdd(t.Context(), user, password)
				require.NoError(t, err)
				_, err = open.UserGrantRole(t.Context(), user, "root")
				require.NoError(t, err)
				_, err = open.AuthEnable(t.Context())
				require.NoError(t, err)
				test(t, secured{server, connect(t, server.Addr, user, password),
					program.Kind == process.Etcd})
			})
		}
	}
}

// awaitExpiry returns when the tokens have expired that nobody has used since the call.
func (s secured) awaitExpiry(t *testing.T) {
	conn, err := s.Dial()
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	testtime.Until(t, "a later token has expired", func() bool {
		login, err := pb.NewAuthClient(conn).Authenticate(t.Context(),
			&pb.AuthenticateRequest{Name: user, Password: password})
		require.NoError(t, err)
		time.Sleep(tokenTTL + 2*time.Second) // real time: each use would extend a simple token
		_, err = pb.NewKVClient(conn).Range(
			metadata.AppendToOutgoingContext(t.Context(), "token", login.Token),
			&pb.RangeRequest{Key: []byte("any")})
		return errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken)
	})
}

func (s secured) put(t *testing.T, key string) (revision int64) {
	r, err := s.admin.Put(t.Context(), key, "")
	require.NoError(t, err)
	return r.Header.Revision
}

func TestEtcdsClientGoesOnAfterItsTokenHasExpired(t *testing.T) {
	withEachServer(t, func(t *testing.T, s secured) {
		ctx, c := testtime.Context(t), connect(t, s.Addr, user, password)
		first := c.Watch(ctx, "first")
		s.awaitExpiry(t)

		second := <-c.Watch(ctx, "second", clientv3.WithRev(s.put(t, "second")))
		s.put(t, "first")
		require.Len(t, (<-first).Events, 1, "the open watch goes on")
		if s.refuses {
			require.Error(t, second.Err())
			return
		}
		require.Len(t, second.Events, 1)

		s.awaitExpiry(t)
		holder, waiter := newMutex(t, s.admin), newMutex(t, c)
		require.NoError(t, holder.Lock(ctx))
		locked := make(chan error, 1)
		go func() { locked <- waiter.Lock(ctx) }()
		testtime.Until(t, "the waiter has its key", func() bool {
			return len(locked) > 0 || len(s.keys(t, "lock/")) == 2
		})
		require.NoError(t, holder.Unlock(ctx))
		require.NoError(t, <-locked)
	})
}

func newMutex(t *testing.T, c *clientv3.Client) *concurrency.Mutex {
	session, err := concurrency.NewSession(c, concurrency.WithContext(context.Background()))
	require.NoError(t, err)
	t.Cleanup(session.Orphan)
	return concurrency.NewMutex(session, "lock")
}

// keys returns the leases of the keys with a prefix.
func (s secured) keys(t *testing.T, prefix string) (leases []clientv3.LeaseID) {
	r, err := s.admin.Get(t.Context(), prefix, clientv3.WithPrefix())
	require.NoError(t, err)
	for _, kv := range r.Kvs {
		leases = append(leases, clientv3.LeaseID(kv.Lease))
	}
	return leases
}

// After a lost lease, go-zero registers again, and watches its new key. If that watch is refused,
// it registers once more each second, and keeps all these leases.
func TestGoZeroRegistersOnceAfterItsTokenHasExpired(t *testing.T) {
	withEachServer(t, func(t *testing.T, s secured) {
		endpoints := []string{s.Addr}
		publisher := discov.NewPublisher(endpoints, "orders.rpc", "10.0.0.1:8080",
			discov.WithPubEtcdAccount(user, password))
		require.NoError(t, publisher.KeepAlive())
		defer publisher.Stop()
		s.awaitExpiry(t)

		_, err := s.admin.Revoke(t.Context(), s.keys(t, "orders.rpc/")[0])
		require.NoError(t, err)
		if s.refuses {
			testtime.Until(t, "a leak", func() bool { return len(s.keys(t, "orders.rpc/")) > 2 })
			return
		}
		testtime.Until(t, "a new key", func() bool { return len(s.keys(t, "orders.rpc/")) > 0 })

		// The publisher puts a deleted key back. So its watch works, and it registers no more.
		registered := s.keys(t, "orders.rpc/")
		s.awaitExpiry(t)
		_, err = s.admin.Delete(t.Context(), "orders.rpc/", clientv3.WithPrefix())
		require.NoError(t, err)
		testtime.Until(t, "the same key", func() bool {
			return slices.Equal(s.keys(t, "orders.rpc/"), registered)
		})
		leases, err := s.admin.Leases(t.Context())
		require.NoError(t, err)
		require.Len(t, leases.Leases, 1)

		subscriber, err := discov.NewSubscriber(endpoints, "orders.rpc",
			discov.WithSubEtcdAccount(user, password))
		require.NoError(t, err)
		defer subscriber.Close()
		require.Equal(t, []string{"10.0.0.1:8080"}, subscriber.Values())
		publisher.Stop()
		testtime.Until(t, "no instance", func() bool { return len(subscriber.Values()) == 0 })
	})
}
