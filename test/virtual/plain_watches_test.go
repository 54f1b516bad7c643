//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/virtual"
)

// arrived returns the number of events in each response that has arrived. An error has none.
func arrived[R any](responses <-chan R, events func(R) int) (counts []int) {
	for {
		select {
		case r, open := <-responses:
			counts = append(counts, events(r))
			if !open {
				return counts
			}
		case <-time.After(time.Millisecond):
			return counts
		}
	}
}

func etcdEvents(r clientv3.WatchResponse) int { return len(r.Events) }

func cairnEvents(r client.WatchResponse) int { return len(r.Events) }

// Three writes happen while the member of a watch without options is cut off.
func TestWhatAPlainWatchSeesOfACut(t *testing.T) {
	const short, long = 2 * time.Second, 10 * time.Second
	apart := []int{1, 1, 1}
	for name, x := range map[string]struct {
		lasts         time.Duration
		justWritten   bool  // the watch begins at the revision of a change of its key
		compacted     bool  // that revision is compacted
		during, after []int // with etcd's client
	}{
		"it stays in a short cut":        {lasts: short, after: apart},
		"it moves in a long cut":         {lasts: long, during: []int{3}},
		"it would be canceled elsewhere": {lasts: long, compacted: true, after: apart},
		"it would get an older change":   {lasts: long, justWritten: true, after: apart},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, virtual.Features{Proxy: true})
				writer, sick := c.Etcd(c.Leader().URL()), c.Followers()[0]
				put := func(key string) int64 {
					r, err := writer.Put(t.Context(), key, "")
					require.NoError(t, err)
					return r.Header.Revision
				}
				if x.justWritten {
					put("k")
				}
				time.Sleep(time.Second)
				etcd, cairn := c.Etcd(sick.URL()), c.Cairn(sick.URL())
				ofEtcd, ofCairn := etcd.Watch(t.Context(), "k"), cairn.Watch(t.Context(), "k")
				proxied := c.Etcd(c.ProxyURL()).Watch(t.Context(), "k")
				etcd.SetEndpoints(c.URLs()...)
				cairn.SetEndpoints(c.URLs()...)
				if x.compacted {
					put("other")
					_, err := writer.Compact(t.Context(), put("other"))
					require.NoError(t, err)
				}
				time.Sleep(time.Second)

				sick.Isolate()
				for range 3 {
					put("k")
				}
				time.Sleep(x.lasts)
				require.Equal(t, x.during, arrived(ofEtcd, etcdEvents))
				require.Equal(t, apart, arrived(ofCairn, cairnEvents))
				require.Equal(t, apart, arrived(proxied, etcdEvents))
				c.Repair()
				time.Sleep(settle)
				require.Equal(t, x.after, arrived(ofEtcd, etcdEvents))
			})
		})
	}
}
