//go:build e2e && linux

package plainkv

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestWaitsStayWithinTheMemoryLimit(t *testing.T) {
	const limitMiB, waits = 256, 5000
	m := process.StartSingle(t, "--memory-limit", fmt.Sprint(limitMiB, "MiB"))
	k, value := m.Connect(), strings.Repeat("x", 200_000)
	web := &http.Transport{DisableKeepAlives: true}
	has := func(line string) bool {
		_, page, err := m.Page("/metrics", testtime.Patience)
		require.NoError(t, err)
		return strings.Contains(page, line+"\n")
	}

	var refused, served atomic.Int64
	var clients sync.WaitGroup
	defer clients.Wait()
	wait := func(token string) {
		q, err := http.NewRequestWithContext(testtime.Context(t), http.MethodGet,
			m.URL()+"/kv/k?wait=10m", nil)
		if !assert.NoError(t, err) {
			return
		}
		q.Header.Set("Authorization", token) // the worst case: no two waits share a watch
		r, err := web.RoundTrip(q)
		if !assert.NoError(t, err) {
			return
		}
		defer func() { _ = r.Body.Close() }()
		size, err := io.Copy(io.Discard, r.Body)
		switch {
		case err == nil && r.StatusCode == http.StatusTooManyRequests:
			refused.Add(1)
		case err == nil && r.StatusCode == http.StatusOK && size == int64(len(value)):
			served.Add(1)
		default:
			t.Errorf("%s with %d bytes: %v", r.Status, size, err)
		}
	}
	for started := int64(1); started <= waits; started++ {
		clients.Go(func() { wait(fmt.Sprint(started)) })
		if started%500 == 0 { // more at once could overflow the backlog of the socket
			testtime.Until(t, "each request waits or is refused", func() bool {
				return has(fmt.Sprint("etcd_debugging_mvcc_watcher_total ", started-refused.Load()))
			})
		}
	}
	waiting, err := m.Memory()
	require.NoError(t, err)

	_, err = k.Put(testtime.Context(t), "k", value)
	require.NoError(t, err)
	clients.Wait()
	after, err := m.Memory()
	require.NoError(t, err)
	t.Logf("%d waits take %d MiB, and %d MiB at the change", served.Load(), waiting.Peak>>20,
		after.Peak>>20)
	require.Greater(t, served.Load(), int64(900))
	require.Less(t, after.Peak>>20, int64(limitMiB), "MiB")
	testtime.Until(t, "the pool is empty", func() bool {
		return has(`cairn_memory_pool_bytes{pool="watchers"} 0`)
	})
}
