package v3api

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/internal/base/ports"
	harness "github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestThroughProxy sends random requests to etcd, and to cairn through its gRPC proxy: with and
// without a namespace, the proxy changes nothing that a client sees.
func TestThroughProxy(t *testing.T) {
	for name, flags := range map[string][]string{
		"plain":     nil,
		"namespace": {"--namespace", "a/namespace/"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cairn := start(t, cairnProgram)
			cairn.conn, cairn.proxied = throughProxy(t, cairn, flags...), true
			// The members hash the keys that they have.
			hashes := known{name: "hash", match: func(d *difference) bool {
				return flags != nil && d.op.method == hashKV && d.etcd.err == nil &&
					d.cairn.err == nil
			}}
			r, err := newRun(*seeds, start(t, etcdProgram), cairn, settings{},
				append([]known{hashes}, knownDifferences...))
			if err != nil {
				t.Fatal(err)
			}
			compareRun(t, r, *ops)
		})
	}
}

// throughProxy starts a proxy in front of a server, and returns a connection to it.
func throughProxy(t *testing.T, s *side, flags ...string) *grpc.ClientConn {
	t.Helper()
	addr, err := ports.Addr()
	if err != nil {
		t.Fatal(err)
	}
	var proxy harness.Server
	require.NoError(t, proxy.Exec(append([]string{s.server.Program.Path, "grpc-proxy", "start",
		"--endpoints", s.server.Addr, "--listen-addr", addr, "--advertise-client-url", "",
		"--max-send-bytes", "16000000"}, flags...)...))
	t.Cleanup(proxy.Kill)
	const most = 1<<31 - 1
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(most), grpc.MaxCallSendMsgSize(most)))
	if err != nil {
		t.Fatal(err)
	}
	ctx := testtime.Context(t)
	_, err = pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}, grpc.WaitForReady(true))
	if err != nil {
		t.Fatal(err)
	}
	return conn
}
