//go:build long

package v3

import (
	"context"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestUnreadRangeLetsGoOfOldSlabs(t *testing.T) {
	f := newRangeFixture(t)
	slab := weak.Make(&wire.KV(f.member.KV().Get("a999")).Bytes()[0])
	st := f.begun(f.ask(t.Context()))
	f.fill('2')
	testtime.Until(t, "the release of the slab", func() bool {
		runtime.GC()
		return slab.Value() == nil
	})
	f.read(st)
}

func TestClientWithMoreUnreadRangesLosesAllOfThem(t *testing.T) {
	f := newRangeFixture(t)
	check := f.otherStream()
	f.begun(f.ask(t.Context()))
	waiting := func(n int) {
		testtime.Until(t, "all waiters", func() bool { return f.budget.Stats().Waiters == n })
	}
	second := f.ask(t.Context())
	waiting(1)
	third := f.ask(t.Context())
	waiting(2)
	f.budget.EndStalled(time.Now().Add(time.Minute))
	f.begun(second)
	f.budget.EndStalled(time.Now().Add(time.Minute))
	require.Equal(t, codes.Unavailable, status.Code(third.RecvMsg(new(pb.RangeResponse))))
	require.NoError(t, check())
	testtime.Until(t, "a free budget", f.budget.free)
}

func TestUnreadRangeHoldsNoCopies(t *testing.T) {
	f := newRangeFixture(t)
	before := liveHeap()
	st := f.begun(f.ask(t.Context()))
	require.Less(t, liveHeap()-before, int64(2<<20))
	require.Nil(t, f.budget.tryReserve(t.Context(), 8<<20), "the copies may still be needed")
	f.read(st)

	ctx, cancel := context.WithCancel(t.Context())
	f.begun(f.ask(ctx))
	cancel()
	testtime.Until(t, "a free budget", f.budget.free)
}
