package locks

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/fakekv"
)

// hookedMember runs a function after each transaction that has succeeded.
type hookedMember struct {
	Client
	store      *fakekv.Server
	afterWrite func()
}

func (hookedMember) RequestTimeout() time.Duration { return time.Hour }

func (m hookedMember) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	resp, err := m.store.Txn(ctx, q)
	if resp.GetSucceeded() {
		m.afterWrite()
	}
	return resp, err
}

// Each call runs on another member. Without the key, a second client would get the lock, too.
func TestACancelledCallLeavesTheKeyOfAHolder(t *testing.T) {
	for _, order := range []string{"the holder is first", "the holder is second", "no holder"} {
		t.Run(order, func(t *testing.T) {
			store, key := fakekv.Start(t), []byte("name/0")
			lock := func(ctx context.Context, afterWrite func()) error {
				member := New(hookedMember{store: store, afterWrite: afterWrite})
				_, _, err := member.acquire(ctx, &claim{name: []byte("name"), key: key})
				return err
			}
			if order == "the holder is first" {
				require.NoError(t, lock(t.Context(), func() {}))
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_ = lock(ctx, func() { // its client has gone, and reads no result
				if order == "the holder is second" && ctx.Err() == nil {
					require.NoError(t, lock(t.Context(), func() {}))
				}
				cancel()
			})
			got, err := store.Range(t.Context(), &pb.RangeRequest{Key: key})
			require.NoError(t, err)
			require.Equal(t, order == "no holder", len(got.Kvs) == 0, "whether the key is gone")
		})
	}
}
