package locks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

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
