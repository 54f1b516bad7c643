package habits

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	// A scene has up to twice as many revisions. etcd queues 128 responses for a stream, so it
	// joins none of them, however slow the machine is.
	services = 60
	shortCut = 2 * time.Second
)

// register creates keys with a lease each.
func (s *scene) register() {
	s.concurrently(services, s.grant)
	s.concurrently(services, func(i int64) error { return s.put(fmt.Sprint("k/", i), i) })
}

func TestWatchesBesideConcurrentWriters(t *testing.T) {
	compare(t, func(s *scene) observations {
		watchers := map[string]watcher{}
		for route, addr := range s.routes() {
			watchers["Go at the "+route] = s.watchWithGo(addr, "k/")
			watchers["gRPC at the "+route] = s.watchWithGRPC(addr, "k/")
			watchers["JSON at the "+route] = s.watchWithJSON(addr, "k/")
		}
		s.register()
		s.concurrently(services, s.revoke)
		seen := observations{}
		for name, w := range watchers {
			seen[name] = w.describe(2 * services)
		}
		return seen
	})
}

func TestWatchesThroughAShortCut(t *testing.T) {
	compare(t, func(s *scene) observations {
		busy, idle := map[string]watcher{}, map[string]watcher{}
		for route, addr := range s.routes() {
			// A slow machine makes the cut longer, and a Go watch then resumes from the history. So
			// test/virtual checks the division of its events.
			idle["Go at the "+route] = s.watchWithGo(addr, "idle")
			busy["gRPC at the "+route] = s.watchWithGRPC(addr, "k/")
			busy["JSON at the "+route] = s.watchWithJSON(addr, "k/")
		}
		s.during(faultlab.Isolated, shortCut, s.register)
		require.NoError(s.t, s.put("idle", 0))
		seen := observations{}
		for name, w := range busy {
			seen[name] = w.describe(services)
		}
		for name, w := range idle {
			seen[name] = w.describe(1)
		}
		return seen
	})
}

func TestCountersBesideConcurrentWriters(t *testing.T) {
	compare(t, func(s *scene) observations {
		conn := s.dial(s.follower.Client)
		stream, err := pb.NewWatchClient(conn).Watch(s.ctx)
		require.NoError(s.t, err)
		require.NoError(s.t, stream.Send(creation("k/")))
		w := s.created(stream.Recv)
		s.register()
		seen := observations{"responses": w.describe(services)}
		require.NoError(s.t, conn.Close())
		// A server counts a response after it has sent it, but before it ends the stream.
		testtime.Until(s.t, "the end of the stream", func() bool {
			return s.metric(`grpc_server_handled_total{.*serverpb.Watch.*}`) != ""
		})
		for _, name := range []string{"etcd_debugging_mvcc_current_revision",
			"etcd_debugging_mvcc_keys_total", "etcd_mvcc_put_total",
			"etcd_debugging_mvcc_events_total", "grpc_server_started_total{.*serverpb.Watch.*}",
			"grpc_server_msg_sent_total{.*serverpb.Watch.*}"} {
			seen[name] = s.metric(name)
		}
		return seen
	})
}

// metric returns the first value of the follower that matches and is not 0.
func (s *scene) metric(pattern string) string {
	_, page := s.follower.Get("/metrics")
	match := regexp.MustCompile(`(?m)^` + pattern + ` ([1-9].*)`).FindStringSubmatch(page)
	if match == nil {
		return ""
	}
	return match[1]
}

// etcd sends the newline after a long message as a chunk of its own, so this is no comparison.
func TestALongJSONMessageIsOneChunk(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	for route, addr := range s.routes() {
		w := s.watchWithJSON(addr, route)
		for _, size := range []int{2 << 10, 64 << 10, 1 << 20, 1} {
			_, err := s.kv.Put(s.ctx, &pb.PutRequest{Key: []byte(route), Value: make([]byte, size)})
			require.NoError(t, err)
			r, err := w()
			require.NoError(t, err, route)
			require.Equal(t, size, len(r.Events[0].Kv.Value))
		}
	}
}

// etcd 3.7 has no v2 API to compare with.
func TestEachEventOfAV2StreamIsOneChunk(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	next := s.readChunks(http.MethodGet, s.follower.Client,
		"/v2/keys/k?wait=true&recursive=true&stream=true", "")
	s.concurrently(services, func(i int64) error { return s.putInBoth(fmt.Sprint("/k/", i)) })
	for range services {
		var event struct{ Action string }
		require.NoError(t, next(&event))
		require.Equal(t, "set", event.Action)
	}
}
