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

func (c *watchClient) poll() {
	for range prompt.PollRequests {
		c.ask()
	}
}

// watch asks for a watch without notifications.
func (c *watchClient) watch(key string) {
	c.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}}
	synctest.Wait()
}

func TestOnlyTheClientThatPollsGetsPromptProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, asking, other := sharedWatch(t)
		asking.poll()
		var others []int64
		for rev := int64(2); rev < 12; rev++ {
			cluster.respond(rev)
			require.Equal(t, []int64{rev}, asking.read())
			others = append(others, other.read()...)
			time.Sleep(time.Millisecond)
		}
		require.Empty(t, others)
		other.ask()
		cluster.respond(12)
		require.Equal(t, []int64{12}, other.read(), "its own request has a response")
		cluster.respond(13)
		require.Empty(t, other.read(), "and only one")
		cluster.progress(14)
		require.Equal(t, []int64{14}, other.read(), "it gets periodic notices")
	})
}

func TestNoticesWaitForTheirTurnAndPassNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, asking, other := sharedWatch(t)
		asking.poll()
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
		require.Equal(t, []int64{111}, other.read())
	})
}

// The response waits for the new watch, too. So its stream to the cluster must get the request.
func TestAProgressRequestReachesTheStreamOfANewWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, c, _ := sharedWatch(t)
		c.ask()
		for _, key := range []string{"a", "b"} {
			c.watch(key)
			require.Len(t, c.read(), 1)
		}
		var streams []string
		for _, name := range cluster.watches.Range {
			streams = append(streams, name.(string))
		}
		slices.Sort(streams)
		streams = slices.Compact(streams)
		require.Len(t, streams, 2, "watches with notifications have a stream of their own")
		require.ElementsMatch(t, streams, cluster.asked)
		cluster.respond(2)
		require.Equal(t, []int64{2}, c.read())

		cluster.asked = nil
		c.ask()
		require.ElementsMatch(t, streams, cluster.asked)
	})
}

func TestProgressDoesNotWaitForAWatchThatTheClusterLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, c, _ := sharedWatch(t)
		cluster.gate = make(chan struct{})
		defer close(cluster.gate)
		cluster.put(2) // the request waits behind this response
		c.ask()
		c.watch("a")
		require.Equal(t, []int64{2}, c.read())
		cluster.respond(3)
		require.Equal(t, []int64{3}, c.read())
	})
}

func TestANoticeThatReplacesAPeriodicOneIsPeriodic(t *testing.T) {
	q, w, newer := newQueue(), &watcher{}, &pb.WatchResponse{}
	q.push(delivery{w: w, notice: true, periodic: true})
	q.push(delivery{w: w, notice: true, resp: newer})
	<-q.ready
	got := q.pop()
	require.Same(t, newer, got.resp)
	require.True(t, got.periodic, "a client that does not poll would miss it")
}
