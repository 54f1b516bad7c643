//go:build e2e && linux

package sick

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	cairn   = os.Getenv("CAIRN_PROGRAM")
	etcd    = os.Getenv("ETCD_PROGRAM")
	etcdctl = os.Getenv("ETCDCTL_PROGRAM")
)

func TestMain(m *testing.M) {
	if etcdctl == "" {
		fmt.Println("SKIP: use `.ci/run sick`")
		return
	}
	if err := faultlab.Isolate(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	m.Run()
}

// scene is a cluster, and the follower that will be sick.
type scene struct {
	*faultlab.Cluster
	t    *testing.T
	ctx  context.Context
	sick *faultlab.Member
}

func newScene(t *testing.T, program string, flags ...string) *scene {
	s := &scene{t: t, ctx: testtime.Context(t)}
	var err error
	s.Cluster, err = faultlab.Start(s.ctx, program, flags...)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.sick, err = s.Pick(s.ctx, false)
	require.NoError(t, err)
	return s
}

// cause begins a fault, and waits until the member has noticed it.
func (s *scene) cause(fault faultlab.Fault) {
	require.NoError(s.t, fault(s.Cluster, s.sick))
	require.NoError(s.t, s.sick.Await(s.ctx, "/health", http.StatusServiceUnavailable))
}

func (s *scene) connect(cfg clientv3.Config, urls ...string) *clientv3.Client {
	cfg.Endpoints, cfg.Logger = urls, zap.NewNop()
	c, err := clientv3.New(cfg)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// start runs a program beside the cluster.
func (s *scene) start(path string, args ...string) *process.Server {
	p := &process.Server{Env: []string{"NODE_PATH=" + os.Getenv("NODE_PATH")}}
	require.NoError(s.t, p.Exec(append([]string{path}, args...)...))
	s.t.Cleanup(func() {
		p.Kill()
		if s.t.Failed() {
			s.t.Logf("%s:\n%s", path, p.LogTail())
		}
	})
	return p
}

// output waits until the program has succeeded.
func (s *scene) output(p *process.Server) string {
	s.t.Helper()
	p.AwaitSuccess(s.t)
	return p.Printed()
}
