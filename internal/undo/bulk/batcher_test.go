package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// scriptedKV lets a function decide about each txn. It gets the operations of both branches.
type scriptedKV struct {
	client.KV
	decide func(context.Context, []client.Op) error
}

func (kv scriptedKV) Do(ctx context.Context, op client.Op) (client.OpResponse, error) {
	_, then, otherwise := op.Txn()
	resp := &client.TxnResponse{Succeeded: true, Header: &pb.ResponseHeader{Revision: 7}}
	return resp.OpResponse(), kv.decide(ctx, slices.Concat(then, otherwise))
}

func planOf(t *testing.T, decide func(context.Context, []client.Op) error) *Plan {
	p := NewPlan(&client.Client{KV: scriptedKV{decide: decide}}, nil, true)
	for i := range 300 {
		require.NoError(t, p.Add(Write{Key: fmt.Sprintf("k%03d", i)}))
	}
	return p
}

func TestAnInterruptedPlanCountsEachWriteThatMayHaveHappened(t *testing.T) {
	for _, c := range []struct {
		delay    time.Duration
		response error
		want     string
	}{
		{time.Second, nil, "after 256 of 300 writes. The same"},
		{time.Hour, nil, "after 128 of 300 writes. 128 more may have happened"},
		{0, rpctypes.ErrTimeout, "after 128 of 300 writes. 128 more may have happened"},
		{0, rpctypes.ErrNoSpace, "after 128 of 300 writes. 128 more may have happened"},
		{0, rpctypes.ErrInvalidAuthToken, "300 writes. The cluster has refused the next 128."},
		{0, rpctypes.ErrNoLeader, "300 writes. The cluster has refused the next 128."},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			_, err := planOf(t, func(ctx context.Context, ops []client.Op) error {
				if string(ops[0].KeyBytes()) != "k128" {
					return nil
				}
				interrupt()
				return cmp.Or(clock.Sleep(ctx, c.delay), c.response)
			}).Run(ctx)
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestAForbiddenKeyIsNamed(t *testing.T) {
	for _, key := range []string{"k000", "k200"} {
		forbidden := func(op client.Op) bool { return string(op.KeyBytes()) == key }
		p := planOf(t, func(_ context.Context, ops []client.Op) error {
			if slices.ContainsFunc(ops, forbidden) {
				return rpctypes.ErrPermissionDenied
			}
			return nil
		})
		done, err := p.Run(t.Context())
		require.ErrorContains(t, err, `may not write "`+key)
		require.Zero(t, done.Unsure)
	}
}

func TestAFullCairnRefusesForCertain(t *testing.T) {
	p := planOf(t, func(_ context.Context, ops []client.Op) error {
		if len(ops) == 1 {
			return nil
		}
		return rpctypes.ErrNoSpace
	})
	p.access = &inspectpb.AccessAnswer{}
	done, err := p.Run(t.Context())
	require.ErrorContains(t, err, "The cluster has refused the next 128.")
	require.Zero(t, done.Unsure)
}
