//go:build long

package virtual_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/virtual"
)

// Subscribers get each change. One that was away gets the history, or an error after a compaction.
func TestSubscribers(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("conf/level", "info")
		var feeds []*feed
		for i := range 20 {
			feeds = append(feeds, s.follow(s.at(s.nth(i)), "conf/level"))
		}
		feeds[0].told()
		away := s.put("conf/level", "debug")
		for _, f := range feeds {
			f.told("PUT conf/level=debug was info")
		}
		const txns, each = 2000, 50
		for i := range txns {
			var ops []clientv3.Op
			for j := range each {
				ops = append(ops, clientv3.OpPut(fmt.Sprintf("conf/k%02d", j), fmt.Sprint(i)))
			}
			s.ok(s.k.Txn(s.ctx).Then(ops...).Commit())
		}
		watch := func() clientv3.WatchChan {
			return s.k.Watch(s.ctx, "conf/", clientv3.WithPrefix(), clientv3.WithRev(away+1))
		}
		for n, responses := 0, watch(); n < txns*each; {
			r := <-responses
			require.NotEmpty(t, r.Events, r.Err())
			require.Zero(t, len(r.Events)%each, "the events of a transaction arrive together")
			for _, e := range r.Events {
				require.Equal(t, fmt.Sprintf("conf/k%02d=%d at %d", n%each, n/each, n/each+1),
					fmt.Sprintf("%s=%s at %d", e.Kv.Key, e.Kv.Value, e.Kv.ModRevision-away))
				n++
			}
		}
		s.ok(s.k.Compact(s.ctx, away+txns))
		time.Sleep(time.Second)
		r := <-watch()
		require.ErrorIs(t, r.Err(), rpctypes.ErrCompacted)
		require.Equal(t, away+txns, r.CompactRevision)
	})
}

// Five producers count their items in the transaction that adds them. Five consumers take each item
// once, in the order of the create revisions, which differs from that of the names.
func TestAQueueKeepsItsOrder(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put("queue/size", "0")
		watcher := s.follow(s.k, "queue/")
		unchanged := func(r *clientv3.GetResponse) clientv3.Cmp {
			return clientv3.Compare(clientv3.ModRevision(string(r.Kvs[0].Key)), "=",
				r.Kvs[0].ModRevision)
		}
		name := func(n int) string { return fmt.Sprintf("queue/items/%x", n*7919%1009) }
		s.together(5, func(p int) {
			for k, added := s.at(s.nth(p)), 0; added < 20; {
				size := s.get(k, "queue/size")
				n, _ := strconv.Atoi(string(size.Kvs[0].Value))
				if s.holds(k, unchanged(size), clientv3.OpPut("queue/size", fmt.Sprint(n+1)),
					clientv3.OpPut(name(n), fmt.Sprint(n))) {
					added++
				}
			}
		})
		var want []string
		for n := range 100 {
			want = append(want, fmt.Sprint("PUT queue/size=", n+1, " was ", n),
				fmt.Sprint("PUT ", name(n), "=", n))
		}
		watcher.told(want...)
		var taken atomic.Int64
		s.together(5, func(c int) {
			k := s.at(s.nth(c))
			for s.count("queue/items/") > 0 {
				r := s.get(k, "queue/items/", clientv3.WithFirstCreate()...)
				if len(r.Kvs) > 0 &&
					s.holds(k, unchanged(r), clientv3.OpDelete(string(r.Kvs[0].Key))) {
					taken.Add(1)
				}
			}
		})
		require.EqualValues(t, 100, taken.Load())
		want = nil
		for n := range 100 {
			want = append(want, fmt.Sprint("DELETE ", name(n), "= was ", n))
		}
		watcher.told(want...)
	})
}

// Workers claim tasks with their leases. The tasks of a dead worker go to the others.
func TestEachTaskHasOneOwner(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		manager, workers := s.follow(s.k, "task"), map[string]*concurrency.Session{}
		for i := range 5 {
			workers[fmt.Sprint(i)] = s.session(s.at(s.nth(i)), 10)
		}
		for range 3 {
			var won atomic.Int64
			s.together(5, func(i int) {
				if w := workers[fmt.Sprint(i)]; w != nil && s.holds(w.Client(),
					clientv3.Compare(clientv3.CreateRevision("task"), "=", 0),
					clientv3.OpPut("task", fmt.Sprint(i), clientv3.WithLease(w.Lease()))) {
					won.Add(1)
				}
			})
			require.EqualValues(t, 1, won.Load())
			owner := string(s.get(s.k, "task").Kvs[0].Value)
			time.Sleep(15 * time.Second)
			manager.told("PUT task=" + owner)
			workers[owner].Orphan()
			delete(workers, owner)
			time.Sleep(6 * time.Second) // it has renewed within the last 4 s
			manager.told()
			time.Sleep(5 * time.Second)
			manager.told("DELETE task= was " + owner)
		}
	})
}

// Both ports close connections that never complete a request, also if bytes keep coming.
func TestSilentConnectionsAreClosed(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		const http2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
		m := s.Members[0]
		type caller struct{ url, head, drip string }
		all := []caller{{m.PeerURL(), "", ""}}
		for _, head := range []string{"", "P", "GE", "PRI * HTTP/2.0\r\n", http2,
			http2 + "\x00\x00\x06\x04\x00\x00\x00\x00\x00", http2 + "\x00\xff\xff\x04\x00\x00\x00\x00\x00",
			"GET /health HTTP/1.1\r\nX: ", "GET /v2/keys/k HTTP/1.1\r\nHos"} {
			all = append(all, caller{m.URL(), head, ""})
		}
		for _, head := range []string{"GET /health HTTP/1.1\r\nHost: a\r\nX: ", "GET /ra"} {
			all = append(all, caller{m.URL(), head, "x"}, caller{m.PeerURL(), head, "x"})
		}
		all = append(all, caller{m.URL(), "GET /v2/keys/k HTTP/1.1\r\nHost: ", "x"}, caller{m.URL(),
			"PUT /v2/keys/k HTTP/1.1\r\nHost: a\r\nContent-Length: 60000\r\n\r\n", "x"})
		s.together(10*len(all), func(i int) {
			c := all[i%len(all)]
			conn, err := s.web.Transport.(*http.Transport).DialContext(s.ctx, "tcp",
				strings.TrimPrefix(c.url, "http://"))
			require.NoError(t, err)
			defer func() { _ = conn.Close() }()
			s.ok(io.WriteString(conn, c.head))
			s.put("others", "are served")
			for range 45 {
				require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Second)))
				if _, err := io.Copy(io.Discard, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
					return
				}
				_, _ = io.WriteString(conn, c.drip) // the next read shows a failure
			}
			t.Errorf("still open: %q", c)
		})
	})
}
