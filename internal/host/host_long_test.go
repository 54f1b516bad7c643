//go:build long

package host

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestBoundsAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		require.Equal(t, wire.ErrRequestTooLarge, r.put("k", string(make([]byte, 1<<20))))
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, err := r.h.ProposeMessage(ctx, wire.KindPut, &pb.PutRequest{Key: []byte("k")})
		require.ErrorIs(t, err, context.Canceled)

		// The queue is full while the disk stalls: further writes are refused at once.
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 3 * time.Second, Times: 1})
		go func() { _ = r.put("stall", "x") }()
		time.Sleep(time.Millisecond)
		value := string(make([]byte, 1<<19))
		var wg sync.WaitGroup
		var mu sync.Mutex
		refused := map[string]int{}
		for range replica.MaxQueueBytes>>19 + 50 {
			wg.Go(func() {
				if err := r.put("big", value); err != nil {
					mu.Lock()
					refused[status.Convert(err).Message()]++
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		require.Len(t, refused, 1)
		require.GreaterOrEqual(t, refused[status.Convert(wire.ErrTooManyRequests).Message()], 50)

		view, state, err := r.h.Snapshot(context.Background())
		require.NoError(t, err)
		require.Equal(t, r.h.View(), state)
		view.Release()

		done := make(chan error, 1)
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 3 * time.Second, Times: 1})
		go func() { done <- r.put("late", "x") }()
		time.Sleep(time.Millisecond)
		require.NoError(t, r.h.Stop())
		require.Equal(t, wire.ErrStopped, <-done)
		require.Equal(t, wire.ErrStopped, r.put("k", "v"))
		require.NoError(t, r.h.Stop(), "a second stop does nothing")
		_, _, err = r.h.Snapshot(context.Background())
		require.ErrorIs(t, err, ErrStopping)
	})
}

func TestCompactionGoesOnBesideWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		for i := range 3000 {
			require.NoError(t, r.put(fmt.Sprint(i%10), fmt.Sprint(i)))
		}
		rev := r.h.KV().Rev()
		_, err := r.h.ProposeMessage(context.Background(), wire.KindCompaction,
			&pb.CompactionRequest{Revision: rev})
		require.NoError(t, err)
		require.NoError(t, r.put("during", "x"))
		require.NoError(t, r.h.AwaitCompaction(context.Background(), rev))
		hash, ok := r.h.View().KnownHash(rev, nil)
		require.True(t, ok)
		require.EqualValues(t, -1, hash.CompactRev)
		n := 0
		require.NoError(t, r.eng.Scan(1, nil, nil, func(_, _ []byte) bool { n++; return true }))
		require.Equal(t, 11, n)
		// A crash in the midst of one: it is finished after the restart.
		for i := range 3000 {
			require.NoError(t, r.put(fmt.Sprint(i%10), fmt.Sprint(i)))
		}
		rev = r.h.KV().Rev()
		_, err = r.h.ProposeMessage(context.Background(), wire.KindCompaction,
			&pb.CompactionRequest{Revision: rev})
		require.NoError(t, err)
		r.crash()
		require.NoError(t, r.h.AwaitCompaction(context.Background(), rev))
		n = 0
		require.NoError(t, r.eng.Scan(1, nil, nil, func(_, _ []byte) bool { n++; return true }))
		require.Equal(t, 11, n)
	})
}
