package lock_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/wire"
)

// A holder checks its key, and then watches it. The key can go between these two steps.
func TestAHolderNoticesADeletionBeforeItsWatchBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, deleted := fakekv.StartOn(t, memnet.Listen), make(chan struct{})
		delayWatches := func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn,
			method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if strings.HasSuffix(method, "/Watch") {
				<-deleted
			}
			return open(ctx, desc, cc, method, opts...)
		}
		holder, err := client.New(client.Config{Endpoints: []string{s.Addr},
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(memnet.Dial),
				grpc.WithChainStreamInterceptor(delayWatches)}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = holder.Close() })
		h, err := lock.Lock{Client: holder, Name: "job"}.Acquire(soon(t))
		require.NoError(t, err)
		t.Cleanup(func() { _ = h.Release() })
		synctest.Wait() // the check has found the key

		_, err = connect(t, s, new(wire.Wire)).Delete(soon(t), "job/", client.WithPrefix())
		close(deleted)
		require.NoError(t, err)
		synctest.Wait()
		require.True(t, h.Lost())
	})
}
