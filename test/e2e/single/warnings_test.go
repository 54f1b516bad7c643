//go:build e2e && linux

package single

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSlowRequestsAreLogged: operators and their tools search for these messages and fields of
// etcd. The limits are so low that every request is slow.
func TestSlowRequestsAreLogged(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "log")
	p := start(t, "--log-outputs", file, "--warning-apply-duration=1ns",
		"--warning-unary-request-duration=1ns")
	fill(t, p.Connect(), 1)
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	found := map[string]map[string]any{}
	for line := range strings.Lines(string(b)) {
		var fields map[string]any
		require.NoError(t, json.Unmarshal([]byte(line), &fields), line)
		found[fields["msg"].(string)] = fields
	}
	apply := found["apply request took too long"]
	require.NotEmpty(t, apply["took"])
	require.Equal(t, "1ns", apply["expected-duration"])
	request := found["request stats"]
	require.Equal(t, "/etcdserverpb.KV/Put", request["response type"])
	require.Contains(t, request["remote"], "127.0.0.1:")
	require.NotEmpty(t, request["time spent"])
	require.NotZero(t, request["request size"])
}
