package watch

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/watch/prompt"
	"github.com/cairn-kv/cairn/internal/wire"
)

// drain returns the responses that the stream sends without any time passing.
func (c *client) drain() (all []*pb.WatchResponse) {
	for synctest.Wait(); len(c.got) > 0; {
		all = append(all, <-c.got)
	}
	return all
}

// progress is drain for responses that must all be progress of the whole stream.
func (c *client) progress() (revisions []int64) {
	for _, r := range c.drain() {
		require.EqualValues(c.t, progressID, r.WatchId)
		require.Empty(c.t, r.Events)
		require.False(c.t, r.Created || r.Canceled)
		revisions = append(revisions, r.Header.Revision)
	}
	return revisions
}

// asking returns a stream with these watchers that polls, and has just asked for progress.
func (k *keyspace) asking(watchers ...Create) *client {
	c := k.connect(Config{})
	for _, w := range watchers {
		c.stream.Create(w)
	}
	for range prompt.PollRequests {
		c.stream.Progress()
		c.drain()
	}
	return c
}

var notified = Create{Range: wire.One("a"), Progress: true}

func TestProgressComesUnaskedAfterARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.asking(notified)
		k.put("other", "")
		require.Equal(t, []int64{2}, c.progress())
		time.Sleep(prompt.Window / 2)
		require.Empty(t, c.progress(), "the revision has not moved")
		k.put("a", "")
		got := c.drain()
		require.Len(t, got, 1, "the event tells the revision")
		require.Len(t, got[0].Events, 1)
		k.put("other", "")
		require.Equal(t, []int64{4}, c.progress())
		time.Sleep(prompt.Window / 2)
		k.put("other", "")
		c.nothing()
		require.Empty(t, k.hub.curious, "the stream costs writers nothing any more")
	})
}

func TestAStreamThatHasStoppedPollingGetsOnlyResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.asking(notified)
		for range 10 {
			time.Sleep(2 * prompt.PollPeriod)
			c.stream.Progress()
			require.Equal(t, []int64{k.store.Rev()}, c.progress())
			k.put("other", "")
			c.nothing()
		}
	})
}

// This replays RunTestConsistentList of k8s.io/apiserver 0.38, with ListFromCacheSnapshot. It makes
// four lists, and expects that the last one finds the cache at the revision of the third.
func TestTheRequestsOfKubernetesConsistentList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.connect(Config{})
		c.stream.Create(Create{Range: wire.One("pod"), Progress: true, StartRevision: 2})
		k.put("pod", "")
		c.drain()
		for _, consistent := range []bool{false, true, true, false} {
			k.put("other", "")
			time.Sleep(prompt.Window) // the timer of Kubernetes
			require.Empty(t, c.progress(), "the cache stays at its revision")
			if consistent {
				c.stream.Progress()
				require.Equal(t, []int64{k.store.Rev()}, c.progress())
			}
		}
	})
}

func TestOtherStreamsGetNoProgressUnasked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		plain := Create{Range: wire.One("b")}
		silent, later := k.connect(Config{}), k.asking(notified)
		silent.stream.Create(notified)
		later.stream.Create(plain)
		all := []*client{silent, later, k.asking(), k.asking(plain), k.asking(notified, plain)}
		silent.drain()
		later.drain()
		k.put("other", "")
		for _, c := range all {
			require.Empty(t, c.drain())
		}
	})
}

// Kubernetes watches from the revision after its list. No server answers before that one exists.
func TestUnaskedProgressWaitsForTheFirstRevisionOfAWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.asking(Create{Range: wire.One("a"), Progress: true, StartRevision: 3})
		time.Sleep(time.Millisecond)
		k.put("other", "")
		require.Empty(t, c.progress())
		time.Sleep(time.Millisecond)
		k.put("other", "")
		require.Equal(t, []int64{3}, c.progress())
	})
}

func TestUnaskedProgressHasOneRateForAllStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const windows = 5
		k := newKeyspace(t)
		streams := make([]*client, 10)
		for i := range streams {
			streams[i] = k.asking(notified)
		}
		for range windows {
			for _, c := range streams {
				c.stream.Progress()
			}
			for range prompt.Window / time.Millisecond {
				k.put("other", "")
				time.Sleep(time.Millisecond)
			}
		}
		const turns = windows * int(prompt.Window/prompt.Spacing)
		sum := 0
		for _, c := range streams {
			unasked := len(c.progress()) - windows
			require.GreaterOrEqual(t, unasked, turns/len(streams)/2)
			sum += unasked
		}
		require.LessOrEqual(t, sum, turns+int(prompt.Window/prompt.Spacing))
	})
}

// Kubernetes needs this order for its bookmarks: progress never goes back, and each event is above
// all progress before it. The queue is so short that watchers also read from history.
func TestUnaskedProgressPassesNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, r := newKeyspace(t), rand.New(rand.NewPCG(1, 2))
		k.hub.entries, k.hub.big = 4, 2
		c := k.asking(Create{Range: wire.One("0"), Progress: true},
			Create{Range: wire.One("1"), Progress: true})
		want, requests := 0, 0
		for range 200 {
			if r.IntN(10) == 0 {
				c.stream.Progress()
				requests++
			}
			for range r.IntN(20) {
				key := r.IntN(4)
				if k.put(fmt.Sprint(key), ""); key < 2 {
					want++
				}
			}
			time.Sleep(time.Duration(r.IntN(3)) * time.Millisecond)
		}
		var known [2]int64
		events, notices := 0, 0
		for _, resp := range c.drain() {
			for _, e := range resp.Events {
				require.Greater(t, e.Kv.ModRevision, known[resp.WatchId])
				known[resp.WatchId] = e.Kv.ModRevision
				events++
			}
			if rev := resp.Header.Revision; len(resp.Events) == 0 {
				require.GreaterOrEqual(t, rev, max(known[0], known[1]))
				known = [2]int64{rev, rev}
				notices++
			}
		}
		require.Equal(t, want, events)
		require.Greater(t, notices, requests)
	})
}

// stepped returns a polling stream without Run, and the revisions of the progress that it has sent.
func (k *keyspace) stepped() (*Stream, *[]int64) {
	var progress []int64
	s := k.hub.NewStream(Config{Term: func() uint64 { return 1 },
		Send: func(f *wire.Frame) error {
			var r pb.WatchResponse
			err := proto.Unmarshal(f.AppendTo(nil), &r)
			if r.WatchId == progressID {
				progress = append(progress, r.Header.Revision)
			}
			return err
		}})
	for range prompt.PollRequests - 1 {
		s.unasked.Asked(time.Now())
	}
	return s, &progress
}

// step is one pass of the loop in Run. between runs after the round.
func step(t *testing.T, s *Stream, between func()) (more bool) {
	select {
	case <-s.wake:
	default:
	}
	more, err := s.Round()
	require.NoError(t, err)
	between()
	require.NoError(t, s.sendUnasked())
	return more
}

func TestUnaskedProgressWaitsForWatchersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		k.put("a", "")
		k.put("other", "")
		s, progress := k.stepped()
		for range catchUpPerRun + 1 {
			s.Create(Create{Range: wire.One("a"), Progress: true, StartRevision: 2})
		}
		s.Progress()
		require.True(t, step(t, s, func() {}))
		require.Empty(t, *progress)
		time.Sleep(prompt.Window / 2)
		require.False(t, step(t, s, func() {}))
		require.Equal(t, []int64{3}, *progress)
	})
}

func TestAWriteBetweenARoundAndItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		s, progress := k.stepped()
		s.Create(notified)
		s.Progress()
		step(t, s, func() { k.put("other", "") })
		require.Len(t, s.wake, 1, "the stream has to look at the new revision")
		step(t, s, func() { k.put("a", "") })
		require.Equal(t, []int64{1, 2}, *progress, "the event of revision 3 is still in the queue")
	})
}
