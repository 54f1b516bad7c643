//go:build e2e && linux

package single

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestPoolsShowInMetricsWithTheOldServerFlag(t *testing.T) {
	m := process.StartSingle(t, "--rpc-server=standard", "--memory-limit=256MiB")
	watch, err := http.Post(m.URL()+"/v3/watch", "",
		strings.NewReader(`{"create_request":{"key":"YQ==","range_end":"Yg=="}}`))
	require.NoError(t, err)
	defer func() { _ = watch.Body.Close() }()
	page, err := http.Get(m.URL() + "/metrics")
	require.NoError(t, err)
	metrics, err := io.ReadAll(page.Body)
	require.NoError(t, errors.Join(err, page.Body.Close()))
	for _, line := range []string{`bytes{pool="watchers"} 502`, `waiters{pool="requests"} 0`,
		`limit_bytes{pool="waiting"} 4.194304e+06`, `aborts_total{pool="peers"} 0`} {
		require.Contains(t, string(metrics), "cairn_memory_pool_"+line)
	}
	m.Stop()
	require.Contains(t, m.Out.String(), "--rpc-server=standard has no effect")
}
