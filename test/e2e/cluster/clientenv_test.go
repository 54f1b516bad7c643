//go:build e2e && unix

package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestTheGoClientConnectsWithClientEnv(t *testing.T) {
	prod := filepath.Join(t.TempDir(), "prod")
	run := func(program string, args ...string) string {
		out, err := exec.Command(program, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	port, err := ports.Block(2)
	require.NoError(t, err)
	run(process.Binary, "cluster", "new", prod, "--local", "--member",
		fmt.Sprint("m1=127.0.0.1:", port))
	process.Background(t, process.Binary, "--config-file", filepath.Join(prod, "m1/cairn.yaml"))
	testtime.UntilNoError(t, "users", func() error {
		return exec.Command(process.Binary, "cluster", "init", prod).Run()
	})
	run(process.Binary, "cluster", "client", prod, "shop", "--prefix", "app/")
	variables := run("bash", "-c", `. "$0/clients/shop/client.env"; env | grep ^ETCDCTL_`, prod)
	for variable := range strings.Lines(variables) {
		name, value, _ := strings.Cut(strings.TrimSpace(variable), "=")
		t.Setenv(name, value)
	}

	ctx := testtime.Context(t)
	c, err := client.ConnectFromEnv(ctx)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	_, err = c.Put(ctx, "app/color", "blue")
	require.NoError(t, err)
	_, err = c.Put(ctx, "other/color", "blue")
	require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
}
