package locks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// failingReads is a member whose reads fail until a time, and then find no key.
type failingReads struct {
	Client
	until time.Time
	err   error
}

func (f failingReads) Get(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	if time.Now().Before(f.until) {
		return nil, f.err
	}
	return &pb.RangeResponse{}, nil
}

func TestAWaitingCallOutlastsOnlyAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait := func(err error, lasts time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			s := New(failingReads{until: time.Now().Add(lasts), err: err})
			return s.awaitTurn(ctx, []byte("name"), 2)
		}
		require.NoError(t, wait(wire.ErrTimeout, 30*time.Second))
		require.ErrorIs(t, wait(wire.ErrTimeout, time.Hour), context.DeadlineExceeded)
		require.Equal(t, wire.ErrStopped, wait(wire.ErrStopped, time.Second))
		require.Equal(t, wire.ErrPermissionDenied, wait(wire.ErrPermissionDenied, time.Second))
	})
}

// txnCounter is a member on which each transaction succeeds.
type txnCounter struct {
	Client
	calls int
}

func (c *txnCounter) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	c.calls++
	none := &pb.ResponseOp_ResponseRange{ResponseRange: &pb.RangeResponse{}}
	return &pb.TxnResponse{Header: &pb.ResponseHeader{}, Succeeded: true,
		Responses: []*pb.ResponseOp{nil, {Response: none}}}, nil
}

// Without the write, the call that has created the key could still delete it under the holder.
func TestARetrySkipsItsWriteOnlyAfterTheSuccessOfThatRevision(t *testing.T) {
	const slots = int64(len(finalWrites{}))
	const revision = slots + 7
	for succeeded, writes := range map[int64]int{
		revision: 0, revision - slots: 1, revision + slots: 1,
	} {
		member := &txnCounter{}
		s := New(member)
		s.final.add(succeeded)
		key := &mvccpb.KeyValue{ModRevision: revision}
		require.NoError(t, s.takeOver(t.Context(), &claim{}, key))
		require.Equal(t, writes, member.calls, succeeded)
	}
}
