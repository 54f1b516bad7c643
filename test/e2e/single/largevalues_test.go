//go:build e2e && linux

package single

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestCommandsReadMoreLargeValuesThanFitIntoAResponse(t *testing.T) {
	t.Parallel()
	const keys = 100
	m, other := process.StartSingle(t, "--memory-limit", "256MiB"), process.StartSingle(t)
	require.NotContains(t, m.Out.String(), "have a history", "a new directory has no rollback")
	c, ctx := m.Connect(), testtime.Context(t)
	command := func(args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, process.Binary, append(args, "--endpoints", m.URL(),
			"--command-timeout", testtime.Patience.String())...)
	}
	cairn := func(args ...string) string {
		out, err := command(args...).CombinedOutput()
		require.NoError(t, err, "%.500s", out)
		return string(out)
	}
	value := strings.Repeat("x", 1_000_000)
	for i := range keys {
		_, err := c.Put(ctx, fmt.Sprintf("big/%03d", i), value)
		require.NoError(t, err)
	}
	_, err := c.Get(ctx, "big/", clientv3.WithPrefix())
	require.ErrorContains(t, err, "read them in pages")

	require.Equal(t, keys, strings.Count(cairn("dump", "big/"), `{"key":`))

	copied := other.Connect().Watch(ctx, fmt.Sprintf("big/%03d", keys-1), clientv3.WithRev(1))
	mirror := command("make-mirror", "--prefix", "big/", other.URL())
	require.NoError(t, mirror.Start())
	require.Len(t, (<-copied).Events, 1)
	require.NoError(t, mirror.Process.Kill())
	_ = mirror.Wait()
	require.Contains(t, cairn("check", "--against", other.URL(), "--values-only"), "no differences")

	gone, err := c.Delete(ctx, "big/", clientv3.WithPrefix())
	require.NoError(t, err)
	cairn("undo", "big/", "--at", fmt.Sprint("rev:", gone.Header.Revision-1), "--yes")
	back, err := c.Get(ctx, "big/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, keys, back.Count)
}
