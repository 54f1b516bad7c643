//go:build e2e && linux

package single

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestRatesOfCalls: all calls that count for a limit are rejected with the same text. Calls that
// release something are never rejected.
func TestRatesOfCalls(t *testing.T) {
	t.Parallel()
	p := start(t)
	c, ctx := p.Connect(), testtime.Context(t)
	set := func(fields map[string]any) error {
		return c.ActiveConnection().Invoke(ctx, "/cairn.Limits/Set", limit(fields),
			new(emptypb.Empty))
	}
	// a/
	require.NoError(t, set(map[string]any{"kind": "prefix", "name": "YS8=", "writesPerSecond": 1,
		"readsPerSecond": 1}))
	until := func(what string, call func() error) {
		t.Helper()
		var err error
		testtime.Until(t, "a refusal of "+what, func() bool {
			err = call()
			return err != nil
		})
		require.Equal(t, codes.ResourceExhausted, status.Code(err), "%s: %v", what, err)
		require.ErrorContains(t, err,
			`cairn: rate of prefix "a/" is 1 `+what+" per second with a burst of 1, and is exceeded")
	}
	until("writes", func() error { _, err := c.Put(ctx, "a/k", "v"); return err })
	until("writes", func() error { _, err := c.Delete(ctx, "", clientv3.WithPrefix()); return err })
	until("writes", func() error {
		_, err := c.Txn(ctx).Else(clientv3.OpPut("a/k", "v")).Commit()
		return err
	})
	until("reads", func() error {
		_, err := c.Txn(ctx).Then(clientv3.OpGet("a/k")).Commit()
		return err
	})
	until("reads", func() error {
		_, err := c.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		return err
	})
	until("reads", func() error {
		_, err := c.Get(ctx, "a/k", clientv3.WithSerializable())
		return err
	})
	until("reads", func() error {
		s, err := c.GetStream(ctx, "a/", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		_, err = clientv3.GetStreamToGetResponse(s)
		return err
	})
	lock := dialRaw(t, p.Client)
	ask1 := func(method string, raw []byte) error {
		var answer []byte
		return lock.Invoke(ctx, method, &raw, &answer)
	}
	until("writes", func() error { return ask1("/v3lockpb.Lock/Lock", []byte("\x0a\x01a\x10\x07")) })
	until("writes", func() error { return ask1("/v3electionpb.Election/Campaign", []byte("\x0a\x01a\x10\x07")) })
	for range 20 {
		require.NoError(t, ask1("/v3lockpb.Lock/Unlock", []byte("\x0a\x03a/7")))
		_, err := c.Put(ctx, "b", "v")
		require.NoError(t, err)
		_, err = c.Get(ctx, "b", clientv3.WithRange("c"))
		require.NoError(t, err)
	}
	var code int
	var body string
	until("writes", func() error {
		resp, err := http.Post(p.URL()+"/v3/kv/put", "application/json",
			strings.NewReader(`{"key":"YS9r","value":"dg=="}`))
		require.NoError(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		if code, body = resp.StatusCode, string(b); code != http.StatusOK {
			return status.Error(codes.ResourceExhausted, strings.ReplaceAll(body, `\"`, `"`))
		}
		return nil
	})
	require.Equal(t, http.StatusTooManyRequests, code, body)
	resp, err := http.Get(p.URL() + "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Regexp(t, `cairn_limit_refused_total\{kind="prefix",limit="reads"\} [1-9]`, string(b))
	require.Regexp(t, `cairn_limit_refused_total\{kind="prefix",limit="keys"\} 0`, string(b))

	for _, bad := range []map[string]any{{}, {"kind": "prefix"}, {"kind": "prefix", "name": 1,
		"maxKeys": 1}, {"kind": "prefix", "maxKeys": 1.5}, {"kind": "prefix", "maxKeys": 1e300},
		{"kind": "prefix", "maxKeys": "1"}, {"kind": "prefix", "maxKeys": 1,
			"name": strings.Repeat("a", 10000)}, {"kind": "prefix", "maxKeys": 1, "x": nil}} {
		require.Equal(t, codes.InvalidArgument, status.Code(set(bad)), "%v", bad)
	}
}
