package grpcproxy

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/watch/prompt"
)

func (c *watchClient) ask() {
	c.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}
	synctest.Wait()
}

func TestOnlyTheClientThatAskedGetsPromptProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, asking, other := sharedWatch(t)
		asking.ask()
		var others []int64
		for rev := int64(2); rev < 12; rev++ {
			cluster.respond(rev)
			require.Equal(t, []int64{rev}, asking.read())
			others = append(others, other.read()...)
			time.Sleep(time.Millisecond)
		}
		require.Equal(t, []int64{2}, others)
		other.ask()
		cluster.respond(12)
		require.Equal(t, []int64{12}, other.read(), "its own request has a response")
	})
}

func TestNoticesWaitForTheirTurnAndPassNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, asking, other := sharedWatch(t)
		asking.ask()
		var got []int64
		respond := func(from, to int64) {
			for rev := from; rev <= to; rev++ {
				time.Sleep(prompt.Spacing / 150) // longer than the pause after a response
				cluster.respond(rev)
				got = append(got, asking.read()...)
			}
		}
		respond(2, 100)
		require.Len(t, got, 1+int(prompt.Window/prompt.Spacing), "the response and the saved turns")
		time.Sleep(prompt.Spacing)
		require.Equal(t, []int64{100}, asking.read())
		respond(101, 110)
		cluster.put(111)
		time.Sleep(prompt.Window)
		require.Equal(t, []int64{111}, asking.read(), "the event replaces the notice")
		require.True(t, slices.IsSorted(got))
		require.Equal(t, []int64{2, 111}, other.read())
	})
}
