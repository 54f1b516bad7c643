package watch

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	deletedKeys = 60
	deletionRev = deletedKeys + 2
)

// withDeletion returns a keyspace whose last revision but one deletes 15 MiB of values.
func withDeletion(t *testing.T, budget int64) *keyspace {
	k := newKeyspace(t)
	var err error
	k.store, err = mvcc.Options{Memory: budget}.Open(k.eng, nil)
	require.NoError(t, err)
	for i := range deletedKeys {
		k.put(fmt.Sprintf("k%02d", i), strings.Repeat("v", 256<<10))
		k.store.FreeMemory(10)
	}
	k.delete(wire.Prefix("k"))
	k.put("other", "")
	return k
}

// watchDeletion returns the responses for the deletion. With compact, a compaction overtakes the
// watcher at its first events.
func watchDeletion(t *testing.T, budget int64, fragment, compact bool) (got []*pb.WatchResponse) {
	k := withDeletion(t, budget)
	s := k.hub.NewStream(Config{Term: func() uint64 { return 1 }, FragmentBytes: 1 << 20,
		Send: func(f *wire.Frame) error {
			r := new(pb.WatchResponse)
			if got = append(got, r); compact && len(got) == 2 {
				k.tx(func(b engine.Batch) { require.NoError(t, k.store.Compact(b, k.store.Rev())) })
			}
			return proto.Unmarshal(f.AppendTo(nil), r)
		}})
	s.Create(Create{Range: wire.Prefix("k"), StartRevision: k.store.Rev() - 1, PrevKV: true,
		Fragment: fragment})
	for range 3 {
		_, err := s.Round()
		require.NoError(t, err)
	}
	return got[1:]
}

func TestLargeRevisionArrivesWhole(t *testing.T) {
	for fragment, budget := range map[bool]int64{true: 8 << 20, false: 16 << 20} {
		got, n := watchDeletion(t, budget, fragment, false), 0
		require.Equal(t, fragment, len(got) > 1)
		for i, r := range got {
			require.Equal(t, i < len(got)-1, r.Fragment)
			for _, e := range r.Events {
				require.Equal(t, fmt.Sprintf("k%02d", n), string(e.PrevKv.Key))
				require.Equal(t, 256<<10, len(e.PrevKv.Value))
				n++
			}
		}
		require.Equal(t, deletedKeys, n)
	}
}

func TestTooLargeRevisionCancelsTheWatcher(t *testing.T) {
	got := watchDeletion(t, 8<<20, false, false)
	require.Equal(t, 1, len(got))
	require.True(t, got[0].Canceled)
	require.EqualValues(t, deletionRev+1, got[0].CompactRevision)
	require.Contains(t, got[0].CancelReason, "do not fit into the memory")
}

// The compaction shows that the stream has not read the whole revision at its first fragment.
func TestFragmentsAreSentAsTheyFill(t *testing.T) {
	got := watchDeletion(t, 8<<20, true, true)
	require.NotZero(t, got[len(got)-1].CompactRevision)
	require.True(t, got[len(got)-2].Fragment, "the revision must not look complete")
}

// oneResponse is memory for one response. It is free while the channel has an element.
type oneResponse chan struct{}

func (m oneResponse) Sent(int, bool) { m <- struct{}{} }

func (m oneResponse) reserve(ctx context.Context, _ int64) (wire.Holder, error) {
	select {
	case <-m:
		return m, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestOnlyTheWatcherWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, memory := withDeletion(t, 0), make(oneResponse, 1)
		c := k.connect(Config{Reserve: memory.reserve})
		for range 3 {
			c.stream.Create(Create{Range: wire.Prefix("k"), StartRevision: deletionRev - 1,
				PrevKV: true})
			require.True(t, c.next().Created)
			require.Equal(t, 1, len(c.next().Events), "the revision before the deletion")
			c.nothing()
		}
		c.stream.Create(Create{Range: wire.One("k")})
		require.True(t, c.next().Created)
		k.put("k", "")
		require.EqualValues(t, 3, c.next().WatchId)
		c.stream.Cancel(0)
		require.True(t, c.next().Canceled)
		time.Sleep(2 * claimAtOnce) // the next watcher begins its claim

		c.gate = make(chan struct{})
		c.stream.Cancel(3)
		synctest.Wait()
		memory.Sent(0, true)
		time.Sleep(2 * claimTime)
		require.Len(t, memory, 1, "a stream that cannot send keeps no memory")
		close(c.gate)
		require.True(t, c.next().Canceled)
		for range 2 {
			require.Equal(t, deletedKeys, len(c.next().Events))
			require.Equal(t, "k", string(c.next().Events[0].Kv.Key))
			c.nothing()
			memory.Sent(0, true)
		}
	})
}

// A move relies on told, and a client drops the fragments of a revision that it has not got whole.
func TestARevisionCountsAsToldOnlyWithItsLastFragment(t *testing.T) {
	k, fragments := withDeletion(t, 8<<20), 0
	var s *Stream
	s = k.hub.NewStream(Config{Term: func() uint64 { return 1 }, FragmentBytes: 1 << 20,
		Send: func(f *wire.Frame) error {
			r := new(pb.WatchResponse)
			require.NoError(t, proto.Unmarshal(f.AppendTo(nil), r))
			if r.Fragment {
				fragments++
				require.Zero(t, s.watchers[r.WatchId].told.Load())
			}
			return nil
		}})
	s.Create(Create{Range: wire.Prefix("k"), StartRevision: deletionRev, PrevKV: true,
		Fragment: true})
	for range 3 {
		_, err := s.Round()
		require.NoError(t, err)
	}
	require.Greater(t, fragments, 2)
	require.EqualValues(t, deletionRev, s.watchers[0].told.Load())
}
