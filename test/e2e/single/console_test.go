//go:build e2e && linux

package single

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A browser that asks for the first page of a member gets the web console. Other programs get what
// etcd answers.
func TestConsoleForBrowsers(t *testing.T) {
	t.Parallel()
	p := process.StartSingle(t, "--cluster-name", "prod-eu", "--cluster-color", "red")
	ask := func(accept string) (*http.Response, string) {
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.URL()+"/", http.NoBody)
		require.NoError(t, err)
		q.Header.Set("Accept", accept)
		resp, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp, string(body)
	}
	resp, page := ask("text/html,*/*;q=0.8")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, "/ui/", resp.Request.URL.Path)
	require.Contains(t, page, "prod-eu")
	require.Equal(t, "DENY", resp.Header.Get("X-Frame-Options"))
	resp, _ = ask("*/*")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}

func TestConsoleIsOff(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--console=false", "--enable-grpc-gateway=false"} {
		status, _ := fetch(t, process.StartSingle(t, flag).URL()+"/ui/")
		require.Equal(t, http.StatusNotFound, status, flag)
	}
}

// The console sets limits as JSON, in the form of their service.
func TestLimitsAsJSON(t *testing.T) {
	t.Parallel()
	p := process.StartSingle(t)
	call := func(method, body string) (int, string) {
		resp, err := http.Post(p.URL()+"/cairn/v1/limits/"+method, "application/json",
			strings.NewReader(body))
		require.NoError(t, err)
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(answer)
	}
	status, answer := call("set", `{"kind":"prefix","name":"YXBwLw==","maxKeys":7}`)
	require.Equal(t, http.StatusOK, status, answer)
	_, answer = call("list", "")
	require.JSONEq(t,
		`{"limits":[{"kind":"prefix","name":"YXBwLw==","maxKeys":7,"keys":0,"bytes":0}]}`, answer)
	status, answer = call("set", `{"kind":"planet"}`)
	require.Equal(t, http.StatusBadRequest, status, answer)
	_, answer = call("remove", `{"kind":"prefix","name":"YXBwLw=="}`)
	require.JSONEq(t, `{}`, answer)
	_, answer = call("list", "")
	require.NotContains(t, answer, "YXBwLw==")
}

// With --inspect=false, a member records nothing. It still answers what its state knows.
func TestInspectOffRecordsNothing(t *testing.T) {
	t.Parallel()
	for flag, on := range map[string]bool{"--inspect=true": true, "--inspect=false": false} {
		p := server{Member: process.StartSingle(t, flag, "--enable-pprof",
			"--audit-log", filepath.Join(t.TempDir(), "audit"))}
		call := func(path, body string) string {
			status, answer := p.post(path, body)
			require.Equal(t, http.StatusOK, status, answer)
			return answer
		}
		call("/v3/lease/grant", `{"ID":7,"TTL":600}`)
		call("/v3/kv/put", `{"key":"YQ==","lease":7}`)
		for method, recorded := range map[string]string{
			"cluster": "happenings", "tree": "sizes_since", "leases": "owner", "history": "address",
		} {
			testtime.Until(t, flag+": "+recorded, func() bool {
				answer := call("/cairn/v1/inspect/"+method, `{"key":"YQ=="}`)
				return strings.Contains(answer, recorded) == on
			})
		}
		require.Contains(t, call("/cairn/v1/inspect/tree", "{}"), "YQ==")
		_, stacks := fetch(t, p.URL()+"/debug/pprof/goroutine?debug=2")
		require.Equal(t, on, strings.Contains(stacks, "inspect.(*Server).Run"), flag)
	}
}

// Names of keys may be secret, so only an option brings them into the metrics.
func TestPrefixMetrics(t *testing.T) {
	t.Parallel()
	with, without := process.StartSingle(t, "--metrics-prefixes=3"), process.StartSingle(t)
	for _, m := range []*process.Member{with, without} {
		c := m.Connect()
		for _, prefix := range []string{"app/pods/", "bytes\xff/", "bytes\xfe/", "s/"} {
			for _, name := range "abcde" {
				_, err := c.Put(t.Context(), prefix+string(name), "0123456789")
				require.NoError(t, err)
			}
		}
	}
	testtime.UntilNoError(t, "the metrics", testtime.Assertions(func(c require.TestingT) {
		_, page := fetch(t, with.URL()+"/metrics")
		assert.Contains(c, page, `cairn_prefix_bytes{prefix="app/pods/"} 100`+"\n")
		assert.Contains(c, page, `cairn_prefix_keys{prefix="bytes\\xff/"} 5`+"\n")
		assert.Contains(c, page, `cairn_prefix_reads{prefix="app/pods/"} 0`+"\n")
		assert.Regexp(c, `cairn_prefix_writes\{prefix="app/pods/"\} [0.]*[1-9]`, page)
		assert.Equal(c, 3, strings.Count(page, "cairn_prefix_keys{"))
	}))
	_, page := fetch(t, without.URL()+"/metrics")
	require.NotContains(t, page, "cairn_prefix_")
}
