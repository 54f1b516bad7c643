//go:build e2e && unix

package cluster

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMigrateV2(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	m.Start()
	put := func(path, form string) {
		status, body := v2(t, http.MethodPut, m.URL()+"/v2/keys"+path, form)
		require.Less(t, status, 300, body)
	}
	for i := range 250 {
		put(fmt.Sprintf("/app/%03d", i), "value=v")
	}
	put("/app/_secret", "value=h")
	began := time.Now()
	put("/short", "value=s&ttl=600")
	run := func(want int, args ...string) string {
		cmd := exec.Command(process.Binary,
			append([]string{"migrate-v2", "--endpoints", m.URL(), "--prefix", "v2"}, args...)...)
		out, _ := cmd.CombinedOutput()
		require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s", out)
		return string(out)
	}
	c := m.Connect()
	count := func() int64 {
		r, err := c.Get(testtime.Context(t), "v2/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		require.NoError(t, err)
		return r.Count
	}
	require.Contains(t, run(0, "--dry-run"), "nothing was done; this would be: 252 keys copied")
	require.Zero(t, count())
	require.Contains(t, run(0, "--dir", "/", "--dir", "/app/_secret"), "252 keys copied, 0 existed already, 1 leases")
	require.EqualValues(t, 252, count())
	r, err := c.Get(testtime.Context(t), "v2/short")
	require.NoError(t, err)
	lease, err := c.TimeToLive(testtime.Context(t), clientv3.LeaseID(r.Kvs[0].Lease))
	require.NoError(t, err)
	process.RequireTTL(t, 600, began, lease.TTL)

	_, err = c.Put(testtime.Context(t), "v2/app/000", "other")
	require.NoError(t, err)
	require.Contains(t, run(1), `not copied, because the key exists with another value: "v2/app/000"`)
	run(0, "--overwrite")
	r, err = c.Get(testtime.Context(t), "v2/app/000")
	require.NoError(t, err)
	require.Equal(t, "v", string(r.Kvs[0].Value))
	require.Contains(t, run(2, "--nonsense"), "unknown flag: --nonsense")
	require.Contains(t, run(1, "--dir", "/none"), "Key not found")
	require.Contains(t, run(1, "--to", "http://127.0.0.1:1", "--timeout", "1s"),
		"Error: ")
}

func TestMigrateV2CopiesHiddenKeysOrFails(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	m.Start()
	put := func(path, form string) {
		status, body := v2(t, http.MethodPut, m.URL()+"/v2/keys"+path, form)
		require.Less(t, status, 300, body)
	}
	run := func(want int, args ...string) string {
		cmd := exec.Command(process.Binary, append(args, "--endpoints", m.URL())...)
		out, _ := cmd.CombinedOutput()
		require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s", out)
		return string(out)
	}
	require.Contains(t, run(0, "migrate-v2"), "0 keys copied")
	put("/app", "dir=true&ttl=600")
	put("/app/_lock/_a", "value=%FF")
	put("/apple", "value=1")
	put("/_coreos.com/x", "value=2")
	require.Contains(t, run(0, "migrate-v2", "--dir", "app/_lock/"),
		"1 keys copied, 0 existed already, 1 leases")
	require.Equal(t, "/app/_lock/_a\n\xff\n", run(0, "get", "/", "--prefix"))

	for _, line := range []string{"ctl2 user add root:v2", "ctl2 auth enable"} {
		words := slices.Insert(strings.Fields(line), 1, "--endpoints", m.URL())
		out, err := exec.Command(process.Binary, words...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	require.Contains(t, run(1, "migrate-v2"), "else root of the v2 API", "a guest")
	require.Contains(t, run(0, "migrate-v2", "--user", "root:v2", "--dry-run"),
		"2 keys copied, 1 existed already")

	for _, line := range []string{"user add root:v3", "user grant-role root root", "auth enable"} {
		run(0, append(strings.Fields(line), "--user", "root:v2")...)
	}
	require.Contains(t, run(1, "migrate-v2", "--user", "root:v2"), "a v3 user with the role root")
	require.Contains(t, run(0, "migrate-v2", "--user", "root:v2", "--to-user", "root:v3"),
		"2 keys copied, 1 existed already")
}
