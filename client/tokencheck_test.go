package client_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
)

// indexed treats simple tokens as etcd does: a call waits until the index in its token is applied.
type indexed struct {
	*fakekv.Server
	c          *client.Client
	applied    atomic.Int64
	leader     atomic.Int64 // the index of the next login
	logins     atomic.Int64
	frozen     atomic.Bool
	leaderless atomic.Bool
}

func withIndexedTokens(t *testing.T, test func(*testing.T, *indexed)) {
	synctest.Test(t, func(t *testing.T) {
		s := &indexed{Server: fakekv.StartOn(t, memnet.Listen)}
		s.EnableAuth()
		s.SetUser("u", "p")
		s.beginAt(1000)
		s.SetHook(s.awaitIndex)
		s.c = dial(t, s.Server, func(cfg *client.Config) {
			cfg.Username, cfg.Password, cfg.Log = "u", "p", new(logText).logger()
			cfg.DialKeepAliveTime = -1 // pings would make the server end the connection
			cfg.DialOptions = append(cfg.DialOptions, grpc.WithChainUnaryInterceptor(s.addIndex))
		})
		test(t, s)
	})
}

func (s *indexed) beginAt(index int64) {
	s.applied.Store(index)
	s.leader.Store(index)
}

func (s *indexed) addIndex(ctx context.Context, method string, req, reply any,
	cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, req, reply, cc, opts...)
	if login, ok := reply.(*pb.AuthenticateResponse); ok && err == nil {
		login.Token = fmt.Sprint(login.Token, ".", s.leader.Load())
		s.logins.Add(1)
	}
	return err
}

func (s *indexed) awaitIndex(ctx context.Context, method string, _ any) error {
	if method == "Auth/Authenticate" && s.leaderless.Load() {
		return rpctypes.ErrGRPCNoLeader
	}
	token := strings.Join(metadata.ValueFromIncomingContext(ctx, "token"), "")
	_, digits, _ := strings.Cut(token, ".")
	index, _ := strconv.ParseInt(digits, 10, 64)
	for ctx.Err() == nil && (index > s.applied.Load() || s.frozen.Load()) {
		time.Sleep(10 * time.Millisecond)
	}
	return ctx.Err()
}

func (s *indexed) getWithin(d time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	_, err := s.c.Get(ctx, "a")
	return err
}

func TestACallAndAWatchOutlastARestoreWithPasswords(t *testing.T) {
	for _, election := range []time.Duration{0, 2 * time.Minute} {
		withIndexedTokens(t, func(t *testing.T, s *indexed) {
			changes := s.c.Watch(t.Context(), "a", client.WithRev(2))
			synctest.Wait()
			s.Stop()
			time.Sleep(time.Second)
			var waiting sync.WaitGroup
			var err error
			waiting.Go(func() { err = s.getWithin(election + time.Minute) })
			time.Sleep(time.Second)
			s.beginAt(3)
			s.leaderless.Store(true)
			s.Restart(t)
			time.Sleep(election)
			s.leaderless.Store(false)
			waiting.Wait()
			require.NoError(t, err)
			s.Set("a=1")
			require.Equal(t, []string{"PUT a=1@2"}, collect(t, changes, 1))
			require.EqualValues(t, 2, s.logins.Load())
		})
	}
}

func TestShortCallsRecoverFromARestoreBehindAProxy(t *testing.T) {
	withIndexedTokens(t, func(t *testing.T, s *indexed) {
		for range 100 { // they open a stream for calls
			require.NoError(t, s.getWithin(time.Second))
		}
		s.beginAt(3)
		require.ErrorIs(t, s.getWithin(time.Second/2), context.DeadlineExceeded)
		time.Sleep(5 * time.Second)
		require.NoError(t, s.getWithin(time.Second/2))
	})
}

func TestARestartAndAFrozenServerCauseNoLogin(t *testing.T) {
	withIndexedTokens(t, func(t *testing.T, s *indexed) {
		time.Sleep(time.Minute)
		require.Empty(t, s.Calls("KV/Txn"), "the first connection needs no test")
		s.Stop()
		s.Restart(t)
		require.NoError(t, s.getWithin(time.Minute))
		s.frozen.Store(true)
		for range 20 {
			require.Error(t, s.getWithin(time.Second))
		}
		time.Sleep(5 * time.Second)
		s.frozen.Store(false)
		time.Sleep(time.Minute)
		require.Len(t, s.Calls("Auth/Authenticate"), 1)
	})
}

func TestAServerThatIsOnlyBehindKeepsItsStreams(t *testing.T) {
	withIndexedTokens(t, func(t *testing.T, s *indexed) {
		s.c.Watch(t.Context(), "a", client.WithCreatedNotify())
		synctest.Wait()
		s.applied.Store(900)
		require.Error(t, s.getWithin(time.Second))
		time.Sleep(5 * time.Second)
		s.applied.Store(1000)
		require.NoError(t, s.getWithin(time.Second))
		require.Len(t, s.Calls("Watch/Watch"), 1)
	})
}
