package watch

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// inOneRound returns the responses with events for changes that all wait in the stream together.
func (k *keyspace) inOneRound(watchers []Create, change func()) []*pb.WatchResponse {
	c := k.connect(Config{})
	c.gate = make(chan struct{})
	for _, w := range watchers {
		c.stream.Create(w)
	}
	synctest.Wait()
	change()
	close(c.gate)
	return c.drain()[len(watchers):]
}

func TestEachRevisionHasItsResponseInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		watchers := []Create{{Range: wire.One("0")}, {Range: wire.One("1"), PrevKV: true},
			{Range: wire.One("2"), Fragment: true}, {Range: wire.One("3"), NoDelete: true}}
		got := k.inOneRound(watchers, func() {
			for i := range 1000 {
				k.put(fmt.Sprint(i%len(watchers)), "")
			}
		})
		require.Equal(t, 1000, len(got))
		for i, r := range got {
			require.Len(t, r.Events, 1)
			require.EqualValues(t, i+2, r.Events[0].Kv.ModRevision)
			require.EqualValues(t, i+2, r.Header.Revision)
		}
	})
}

func TestABacklogIsJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		watchers := make([]Create, 64)
		for i := range watchers {
			watchers[i].Range = wire.One("a")
		}
		puts := queueEntries/len(watchers) + 1
		got := k.inOneRound(watchers, func() {
			for range puts {
				k.put("a", "")
			}
		})
		require.Equal(t, len(watchers), len(got))
		require.Len(t, got[0].Events, puts)
	})
}

func TestAWatchFromThePastHasTheCurrentRevisionInEachHeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		const puts = 2*catchUpRevs + 200
		for range puts {
			k.put("a", "")
		}
		got := k.inOneRound([]Create{{Range: wire.One("a"), StartRevision: 1}}, func() {})
		require.Greater(t, len(got), 2)
		for _, r := range got {
			require.EqualValues(t, puts+1, r.Header.Revision)
		}
	})
}

func TestALargeDeletionIsNoBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, all := newKeyspace(t), wire.ParseRange([]byte("0"), []byte("a"))
		for i := range 10 {
			k.put(fmt.Sprint(i), "")
		}
		got := k.inOneRound([]Create{{Range: all}}, func() {
			k.delete(all)
			k.put("1", "")
			k.put("2", "")
			k.put("other", "")
		})
		var shape []string
		for _, r := range got {
			shape = append(shape, fmt.Sprint(len(r.Events), "@", r.Header.Revision))
		}
		require.Equal(t, []string{"10@12", "1@13", "1@14"}, shape)
	})
}
