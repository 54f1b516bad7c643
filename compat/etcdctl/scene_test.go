package etcdctl

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

// scene is the cluster and the working directories for one pass through the script.
type scene struct {
	t        *testing.T
	proxy    *replayer
	first    *process.Server
	second   *process.Server
	values   map[string]string // for the variables of the script
	theirDir string
	ourDir   string
}

func newScene(t *testing.T) *scene {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	first, err := process.New(etcdServer, t.TempDir(), "--unsafe-no-fsync", "--bcrypt-cost=4",
		"--strict-reconfig-check=false", "--advertise-client-urls=http://"+listener.Addr().String())
	require.NoError(t, err)
	first.Advertise()
	ctx := testtime.Context(t)
	require.NoError(t, first.Start(ctx))
	t.Cleanup(func() { _ = first.Kill() })

	s := &scene{t: t, first: first, proxy: &replayer{server: dial(t, first)},
		theirDir: t.TempDir(), ourDir: t.TempDir()}
	s.second, err = process.Joining(etcdServer, t.TempDir(), "second", []*process.Server{first})
	require.NoError(t, err)
	s.second.Args = append(s.second.Args, "--unsafe-no-fsync",
		"--advertise-client-urls=http://"+s.second.Addr)
	s.values = map[string]string{"$PROXY": listener.Addr().String(), "$DIRECT": first.Addr,
		"$CLOSED": ports.Free(t), "$PEER": s.second.PeerURL()}
	server := grpc.NewServer(grpc.UnknownServiceHandler(s.proxy.handle))
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return s
}

func dial(t *testing.T, s *process.Server) *grpc.ClientConn {
	conn, err := s.Dial()
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (s *scene) expand(args []string) (out []string) {
	for _, arg := range args {
		for name, value := range s.values {
			arg = strings.ReplaceAll(arg, name, value)
		}
		out = append(out, arg)
	}
	return out
}

// do prepares what no command can.
func (s *scene) do(what string, args []string) {
	t, ctx, conn := s.t, testtime.Context(s.t), s.proxy.server
	switch what {
	case "await-storage-version":
		require.NoError(t, s.first.WaitStorageVersion(ctx))
	case "grant":
		_, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 0xab, TTL: 900})
		require.NoError(t, err)
	case "alarm":
		_, err := pb.NewMaintenanceClient(conn).Alarm(ctx, &pb.AlarmRequest{MemberID: 0xcd,
			Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
		require.NoError(t, err)
	case "name-new-member":
		list, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{})
		require.NoError(t, err)
		for _, m := range list.Members {
			if m.Name == "" {
				s.values[args[0]] = fmt.Sprintf("%x", m.ID)
			}
		}
		require.Contains(t, s.values, args[0])
	case "start-second":
		require.NoError(t, s.second.Spawn())
		t.Cleanup(func() { _ = s.second.Kill() })
		// A member serves when it has applied the entry with its own name.
		second := dial(t, s.second)
		testtime.Until(t, "the second member", func() bool {
			second.ResetConnectBackoff()
			_, err := pb.NewMaintenanceClient(second).Status(ctx, &pb.StatusRequest{})
			return err == nil
		})
	case "share":
		b, err := os.ReadFile(filepath.Join(s.theirDir, args[0]))
		require.NoError(t, err)
		for _, dir := range []string{s.theirDir, s.ourDir} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, args[1]), b, 0o600))
		}
	default:
		t.Fatalf("unknown step %q", what)
	}
}
