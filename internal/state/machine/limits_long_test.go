//go:build long

package machine

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestQuotasAgainstAModel compares the quotas with a simple map.
func TestQuotasAgainstAModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	prefixes := []string{"", "a", "a/", "a/b", "b"}
	l := newLimited(t)
	model := map[string]string{}
	rules := map[string]*limits.Rule{}
	usage := func(of map[string]string, prefix string) (keys, bytes int64) {
		for k, v := range of {
			if strings.HasPrefix(k, prefix) {
				keys, bytes = keys+1, bytes+int64(len(k)+len(v))
			}
		}
		return keys, bytes
	}
	key := func() string { return prefixes[1+rng.IntN(4)] + fmt.Sprint(rng.IntN(6)) }
	refusals, done := 0, 0
	for i := range 6000 {
		if i%200 == 0 {
			p := prefixes[rng.IntN(len(prefixes))]
			r := &limits.Rule{Target: limits.Target{Kind: limits.Prefix, Name: []byte(p)},
				MaxKeys: int64(rng.IntN(12)), MaxBytes: int64(1 + rng.IntN(120))}
			require.NoError(t, l.limit(wire.V2Put, string(r.Append(nil))))
			rules[p] = r
		}
		if i%170 == 0 {
			l.reopen()
		}
		next := maps.Clone(model)
		var ops []*pb.RequestOp
		remove := func(lo, hi string) {
			ops = append(ops, opDelete(lo, hi))
			r := wire.ParseRange([]byte(lo), []byte(hi))
			maps.DeleteFunc(next, func(k, _ string) bool { return r.Contains(k) && !r.Empty() })
		}
		for range rng.IntN(3) {
			lo, hi := key(), ""
			if rng.IntN(2) == 0 {
				hi = key()
			}
			remove(lo, hi)
		}
		put := map[string]bool{}
		for range rng.IntN(4) {
			k, v := key(), strings.Repeat("v", rng.IntN(12))
			if put[k] {
				continue
			}
			put[k] = true
			ops = append(ops, opPut(k, v))
			next[k] = v
		}
		if rng.IntN(3) == 0 {
			ops = []*pb.RequestOp{opTxn(&pb.TxnRequest{Success: ops})}
		}
		over := false
		for p, r := range rules {
			touched := false
			for k := range put {
				touched = touched || strings.HasPrefix(k, p)
			}
			keys, bytes := usage(model, p)
			nextKeys, nextBytes := usage(next, p)
			over = over || touched && (r.MaxKeys > 0 && nextKeys > r.MaxKeys && nextKeys > keys ||
				r.MaxBytes > 0 && nextBytes > r.MaxBytes && nextBytes > bytes)
		}
		body, err := proto.Marshal(&pb.TxnRequest{Success: ops})
		require.NoError(t, err)
		parsed, ok := wire.ParseTxn(body)
		require.True(t, ok)
		before := l.m.View().CheckTxnQuota(parsed)
		err = l.do(wire.KindTxn, body)
		require.Equal(t, before, err, "a view judges as the machine does")
		var exceeded *limits.Exceeded
		require.Equal(t, over, errors.As(err, &exceeded), "%v: %v", ops, err)
		if over {
			refusals++
			continue
		}
		require.NoError(t, err)
		model, done = next, done+1
		for p := range rules {
			keys, bytes := usage(model, p)
			r := (&limits.Target{Kind: limits.Prefix, Name: []byte(p)}).Range()
			require.EqualValues(t, keys, l.m.View().KV.Count(r))
			require.Equal(t, bytes, l.m.View().KV.Bytes(r))
		}
	}
	require.Greater(t, refusals, 500)
	require.Greater(t, done, 500)
}
