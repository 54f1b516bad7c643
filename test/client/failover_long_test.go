//go:build long

package client_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
)

// One member after the other is stopped and started, while clients write, watch, and keep a lease
// alive. Nothing is lost, and a write that fails says that its outcome is not known.
func TestARollingRestart(t *testing.T) {
	cluster := cairntest.NewCluster(t, 3)
	c := cluster.Client()
	lease, err := c.Grant(soon(t), 600)
	require.NoError(t, err)
	renewals, err := c.KeepAlive(t.Context(), lease.ID)
	require.NoError(t, err)
	events := c.Watch(t.Context(), "k/", client.WithPrefix())

	stop := make(chan struct{})
	var writers sync.WaitGroup
	var mu sync.Mutex
	acknowledged := map[string]bool{}
	unknown := 0
	for w := range 8 {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				key := fmt.Sprintf("k/%d/%d", w, i)
				_, err := c.Put(soon(t), key, "", client.WithLease(lease.ID))
				mu.Lock()
				switch {
				case err == nil:
					acknowledged[key] = true
				case client.OutcomeUnknown(err):
					unknown++
				default:
					t.Error(err)
				}
				mu.Unlock()
				time.Sleep(time.Millisecond) // real time: limits the load
			}
		})
	}
	for _, m := range cluster.Members {
		m.Stop()
		_, err := c.Get(soon(t), "k/", client.WithPrefix(), client.WithCountOnly())
		require.NoError(t, err)
		m.Start()
	}
	close(stop)
	writers.Wait()
	_, err = c.Put(soon(t), "k/end", "")
	require.NoError(t, err)
	t.Logf("%d writes, %d with an unknown outcome", len(acknowledged), unknown)

	last := int64(0)
	for ended := false; !ended; {
		var r client.WatchResponse
		var ok bool
		select {
		case r, ok = <-events:
		case <-soon(t).Done():
		}
		require.True(t, ok, "expected a watch response")
		require.NoError(t, r.Err())
		for _, ev := range r.Events {
			require.Greater(t, ev.Kv.ModRevision, last)
			last = ev.Kv.ModRevision
			delete(acknowledged, string(ev.Kv.Key))
			ended = string(ev.Kv.Key) == "k/end"
		}
	}
	require.Empty(t, acknowledged, "the watch has missed writes")
	select {
	case _, open := <-renewals:
		require.True(t, open)
	default:
	}
	resp, err := c.TimeToLive(soon(t), lease.ID)
	require.NoError(t, err)
	require.Positive(t, resp.TTL)
}
