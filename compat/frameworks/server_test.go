package frameworks

import (
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// startServer starts one member until the test ends. It advertises the address at which it listens,
// because frameworks replace their endpoints by the advertised ones.
func startServer(t *testing.T, program process.Program, flags ...string) *process.Server {
	t.Helper()
	server, err := process.New(program, t.TempDir(), flags...)
	require.NoError(t, err)
	server.Args = append(server.Args, "--advertise-client-urls", "http://"+server.Addr)
	require.NoError(t, server.Start(t.Context()))
	t.Cleanup(func() { _ = server.Kill() })
	return server
}

// startCairn is startServer for the cairn of this working tree.
func startCairn(t *testing.T, flags ...string) *process.Server {
	t.Helper()
	cairn, err := process.BuildCairn()
	require.NoError(t, err)
	return startServer(t, cairn, flags...)
}

// connect returns etcd's client. user and password may be empty.
func connect(t *testing.T, addr, user, password string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Username: user,
		Password: password, DialTimeout: testtime.Patience, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}
