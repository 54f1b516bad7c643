package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
)

// callStreams returns the number of call streams that are open at some servers.
func callStreams(t *testing.T, servers ...*cairntest.Server) (open int) {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	counter := regexp.MustCompile(
		`(?m)^grpc_server_(started|handled)_total\{.*grpc_service="cairn\.Calls".*\} (\d+)$`)
	for _, s := range servers {
		resp, err := web.Get("http://" + s.Endpoint() + "/metrics")
		require.NoError(t, err)
		page, err := io.ReadAll(resp.Body)
		require.NoError(t, errors.Join(err, resp.Body.Close()))
		var counts [][]string
		for line := range strings.Lines(string(page)) {
			// With the race detector, the expression needs about a second for the whole page.
			if strings.Contains(line, "cairn.Calls") {
				counts = append(counts, counter.FindAllStringSubmatch(line, 1)...)
			}
		}
		require.NotEmpty(t, counts)
		for _, m := range counts {
			n, err := strconv.Atoi(m[2])
			require.NoError(t, err)
			if m[1] == "handled" {
				n = -n
			}
			open += n
		}
	}
	return open
}

// warm makes calls until they share one stream to each server. No other client may have a stream.
func warm(t *testing.T, c *client.Client, servers ...*cairntest.Server) {
	testtime.Until(t, "a call stream to each server", func() bool {
		for range 50 {
			_, err := c.Get(soon(t), "warm")
			require.NoError(t, err)
		}
		return callStreams(t, servers...) == len(servers)
	})
}

func awaitNoCallStream(t *testing.T, servers ...*cairntest.Server) {
	testtime.Until(t, "the end of the call streams", func() bool {
		return callStreams(t, servers...) == 0
	})
}

// A call has the same result over the stream as over gRPC.
func TestCallStreamHasTheSameResults(t *testing.T) {
	s := cairntest.New(t)
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
		DialOptions: []grpc.DialOption{grpc.EmptyDialOption{}}}) // so it has no stream
	require.NoError(t, err)
	defer c.Close()
	ctx := soon(t)
	for i := range 5 {
		_, err := c.Put(ctx, "old", fmt.Sprint(i))
		require.NoError(t, err)
	}
	_, err = c.Compact(ctx, 4)
	require.NoError(t, err)
	ended, cancel := context.WithCancel(ctx)
	cancel()
	old := client.Compare(client.Version("old"), "=", 5)
	calls := []func() (any, error){
		func() (any, error) { r, err := c.Put(ctx, "a", "1"); return r != nil, err },
		func() (any, error) { return c.Put(ctx, "", "1") },
		func() (any, error) { return c.Put(ctx, "a", "1", client.WithLease(77)) },
		func() (any, error) { return c.Put(ctx, "a", "1", client.WithIgnoreValue()) },
		func() (any, error) { return c.Put(ctx, "a", strings.Repeat("x", 2<<20)) },
		func() (any, error) {
			r, err := c.Put(ctx, "a", "2", client.WithPrevKV())
			return r != nil, err
		},
		func() (any, error) { r, err := c.Get(ctx, "old"); return r.Kvs[0].String(), err },
		func() (any, error) { r, err := c.Get(ctx, "none"); return len(r.Kvs), err },
		func() (any, error) { return c.Get(ctx, "old", client.WithRev(3)) },
		func() (any, error) { return c.Get(ctx, "old", client.WithRev(1<<40)) },
		func() (any, error) { return c.Get(ended, "old") },
		func() (any, error) { r, err := c.Get(ctx, "o", client.WithPrefix()); return r.Count, err },
		func() (any, error) {
			r, err := c.Txn(ctx).If(old).Then(client.OpGet("old")).
				Else(client.OpPut("b", "")).Commit()
			return r.Succeeded, err
		},
		func() (any, error) {
			r, err := c.Txn(ctx).If(old).Then(client.OpPut("b", "2"), client.OpGet("b")).Commit()
			return string(r.Responses[1].GetResponseRange().Kvs[0].Value), err
		},
		func() (any, error) {
			return c.Txn(ctx).Then(client.OpPut("b", "2"), client.OpPut("b", "3")).Commit()
		},
		func() (any, error) { r, err := c.Delete(ctx, "b"); return r.Deleted, err },
		func() (any, error) { r, err := c.Delete(ctx, "b"); return r.Deleted, err },
	}
	type result struct {
		value any
		err   error
	}
	var want []result
	for _, call := range calls {
		value, err := call()
		want = append(want, result{value, err})
	}
	require.Zero(t, callStreams(t, s))
	c = s.Client()
	warm(t, c, s)
	for i, call := range calls {
		value, err := call()
		require.Equal(t, want[i].value, value, "call %d", i)
		require.Equal(t, status.Code(want[i].err), status.Code(err), "call %d", i)
		if status.Code(err) != codes.ResourceExhausted { // its text has the size of the request ID
			require.Equal(t, fmt.Sprint(want[i].err), fmt.Sprint(err), "call %d", i)
		}
	}
	require.ErrorIs(t, want[8].err, rpctypes.ErrCompacted)
	require.Equal(t, 1, callStreams(t, s))
}

// Each caller gets its own answer, also when others leave before theirs has come.
func TestCallStreamWithManyCallers(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	warm(t, c, s)
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			key := fmt.Sprintf("many/%d", i)
			for n := range 20 {
				value := fmt.Sprintf("%d/%d", i, n)
				_, err := c.Put(t.Context(), key, value)
				if err != nil {
					t.Error(err)
					return
				}
				if n%4 == 0 {
					// real time: the call may end in either way
					ctx, cancel := context.WithTimeout(t.Context(),
						time.Duration(i)*time.Microsecond)
					_, _ = c.Get(ctx, "other")
					cancel()
				}
				r, err := c.Get(t.Context(), key)
				if err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != value {
					t.Errorf("%s: %v, %v", key, r, err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// The stream ends with the server, and the calls go on. Each write takes effect once.
func TestCallStreamOfAServerThatRestarts(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	warm(t, c, s)
	var wg sync.WaitGroup
	var restarted atomic.Bool
	var writes [20]atomic.Int64
	for i := range writes {
		wg.Go(func() {
			for last := false; !last; writes[i].Add(1) {
				last = restarted.Load()
				if _, err := c.Put(soon(t), fmt.Sprint(i), ""); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	testtime.Until(t, "ten writes", func() bool { return writes[0].Load() >= 10 })
	s.Stop()
	s.Start()
	restarted.Store(true)
	wg.Wait()
	for i := range 20 {
		r, err := c.Get(soon(t), fmt.Sprint(i))
		require.NoError(t, err)
		require.Equal(t, writes[i].Load(), r.Kvs[0].Version)
	}
	warm(t, c, s)
}

// Interceptors see every call, so there is no stream beside them.
func TestNoCallStreamBesideInterceptors(t *testing.T) {
	s := cairntest.New(t)
	seen := 0
	c, err := client.New(client.Config{
		Endpoints: []string{s.Endpoint()},
		DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(func(ctx context.Context,
			method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
			opts ...grpc.CallOption) error {
			seen++
			return invoke(ctx, method, req, reply, cc, opts...)
		})},
	})
	require.NoError(t, err)
	defer c.Close()
	for range 100 {
		_, err := c.Get(soon(t), "a")
		require.NoError(t, err)
	}
	require.Equal(t, 100, seen)
	require.Zero(t, callStreams(t, s))
}

// A stream keeps the user of the token with which it began. With a new token there is a new stream.
func TestCallStreamWithUsers(t *testing.T) {
	s := cairntest.New(t)
	admin := s.Client()
	ctx := soon(t)
	for user, role := range map[string]string{"root": "root", "one": "one"} {
		_, err := admin.RoleAdd(ctx, role)
		require.NoError(t, err)
		_, err = admin.UserAdd(ctx, user, "secret")
		require.NoError(t, err)
		_, err = admin.UserGrantRole(ctx, user, role)
		require.NoError(t, err)
	}
	_, err := admin.RoleGrantPermission(ctx, "one", "mine/", client.GetPrefixRangeEnd("mine/"),
		client.PermissionType(client.PermReadWrite))
	require.NoError(t, err)
	warm(t, admin, s)
	_, err = admin.AuthEnable(ctx)
	require.NoError(t, err)
	_, err = admin.Put(ctx, "mine/a", "")
	require.Error(t, err, "the stream of before has no user")
	require.NoError(t, admin.Close())
	awaitNoCallStream(t, s)

	one, err := client.New(client.Config{Endpoints: []string{s.Endpoint()}, Username: "one",
		Password: "secret"})
	require.NoError(t, err)
	defer one.Close()
	for range 2 {
		testtime.Until(t, "a call stream", func() bool {
			for range 20 { // a look at the metrics costs much more than a put
				_, err := one.Put(ctx, "mine/a", "")
				require.NoError(t, err)
			}
			return callStreams(t, s) == 1
		})
		_, err = one.Put(ctx, "others/a", "")
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
		s.Stop() // the token is forgotten
		s.Start()
	}
}

// Options of a call, and limits for the size of messages, work however many calls a client makes.
func TestCallStreamLeavesOptionsToGRPC(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	warm(t, c, s)
	var from peer.Peer
	_, err := client.RetryKVClient(c).Put(soon(t),
		&pb.PutRequest{Key: []byte("a"), Value: make([]byte, 2000)}, grpc.Peer(&from))
	require.NoError(t, err)
	require.NotNil(t, from.Addr)

	small, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
		MaxCallRecvMsgSize: 1000})
	require.NoError(t, err)
	defer small.Close()
	for range 100 {
		_, err := small.Get(soon(t), "a")
		require.Equal(t, codes.ResourceExhausted, status.Code(err))
	}
	require.Equal(t, 1, callStreams(t, s), "only the first client has a stream")
}
