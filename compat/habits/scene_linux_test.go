package habits

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var cairn, etcd = os.Getenv("CAIRN_BIN"), os.Getenv("ETCD_PROGRAM")

func TestMain(m *testing.M) {
	if cairn == "" || etcd == "" {
		fmt.Println("SKIP: use `.ci/run compat`")
		return
	}
	if err := faultlab.Isolate(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	m.Run()
}

// scene is a cluster of three members. The observed clients use a follower.
type scene struct {
	*faultlab.Cluster
	t        *testing.T
	ctx      context.Context
	program  string
	follower *faultlab.Member
	kv       pb.KVClient    // at another member
	leases   pb.LeaseClient // at another member
}

func newScene(t *testing.T, program string) *scene {
	s := &scene{t: t, ctx: testtime.Context(t), program: program}
	var err error
	s.Cluster, err = faultlab.Start(s.ctx, program)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.follower, err = s.Pick(s.ctx, false)
	require.NoError(t, err)
	conn := s.dial(s.Members[0].Client)
	s.kv, s.leases = pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	return s
}

// observations has what each client has seen.
type observations map[string]string

// compare plays a scene with both servers.
func compare(t *testing.T, play func(*scene) observations) {
	t.Parallel()
	var want, got observations
	t.Run("etcd", func(t *testing.T) { want = play(newScene(t, etcd)) })
	t.Run("cairn", func(t *testing.T) { got = play(newScene(t, cairn)) })
	require.NotEmpty(t, want)
	for name := range want {
		if want[name] == got[name] {
			t.Logf("%s: %s", name, want[name])
		} else {
			t.Errorf("%s\n  etcd:  %s\n  cairn: %s", name, want[name], got[name])
		}
	}
}

func (s *scene) dial(addr string) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// start runs a program until the test ends.
func (s *scene) start(command ...string) *process.Output {
	program := process.Server{Env: []string{"NODE_PATH=" + os.Getenv("NODE_PATH")}}
	require.NoError(s.t, program.Exec(command...))
	s.t.Cleanup(program.Kill)
	return program.Out
}

// routes returns the addresses that lead to the follower. cairn's gRPC proxy must change nothing,
// so it is compared with the member of etcd.
func (s *scene) routes() map[string]string {
	routes := map[string]string{"member": s.follower.Client, "proxy": s.follower.Client}
	if s.program == cairn {
		addr, err := ports.Addr()
		require.NoError(s.t, err)
		s.start(cairn, "grpc-proxy", "start", "--listen-addr", addr,
			"--endpoints", s.follower.Client)
		_, err = pb.NewMaintenanceClient(s.dial(addr)).Status(s.ctx, &pb.StatusRequest{})
		require.NoError(s.t, err)
		routes["proxy"] = addr
	}
	return routes
}

// during calls work at the beginning of a fault, and returns when all members are well again.
func (s *scene) during(fault faultlab.Fault, lasts time.Duration, work func()) {
	require.NoError(s.t, fault(s.Cluster, s.follower))
	// real time: the fault lasts at least so long.
	end := time.After(lasts)
	work()
	<-end
	require.NoError(s.t, s.Repair())
	for _, m := range s.Members {
		require.NoError(s.t, m.Await(s.ctx, "/readyz", http.StatusOK))
	}
}

// concurrently calls f for the numbers from 1 to n, from ten clients.
func (s *scene) concurrently(n int, f func(i int64) error) {
	var clients errgroup.Group
	clients.SetLimit(10)
	for i := range int64(n) {
		clients.Go(func() error { return f(i + 1) })
	}
	require.NoError(s.t, clients.Wait())
}

// value is so long that the JSON of one event fits into the buffer of an HTTP response, and that of
// two events does not.
var value = strings.Repeat("v", 800)

func (s *scene) put(key string, lease int64) error {
	_, err := s.kv.Put(s.ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease})
	return err
}

func (s *scene) grant(id int64) error {
	_, err := s.leases.LeaseGrant(s.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 3600})
	return err
}

func (s *scene) revoke(id int64) error {
	_, err := s.leases.LeaseRevoke(s.ctx, &pb.LeaseRevokeRequest{ID: id})
	return err
}
