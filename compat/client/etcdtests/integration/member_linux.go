package integration

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/client/pkg/v3/types"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// electionTimeout is five times that of etcd's tests, so that a busy machine causes no election.
// The shortest lease is still 1 s, as the tests expect.
const electionTimeout = 500 * time.Millisecond

// serverProgram is cairn or an etcd. Command etcdtests sets the variable.
var serverProgram = os.Getenv("SERVER")

// ServerConfig has the settings of a member that tests read.
type ServerConfig struct {
	PeerURLs      types.URLs
	ElectionTicks int // of 10 ms each
}

// ReqTimeout returns the time after which a member gives a request up.
func (ServerConfig) ReqTimeout() time.Duration { return 5*time.Second + 2*electionTimeout }

// Member is a server process on a machine of its own.
type Member struct {
	ServerConfig
	GRPCURL string

	cluster     *Cluster
	process     *process.Member
	bridge      *Bridge // nil if clients connect directly
	client      *clientv3.Client
	clientTaken atomic.Bool
	stopped     atomic.Pointer[chan struct{}] // is closed by the next Stop
}

// MustNewMember returns a member that does not run, and that the cluster does not know.
func (c *Cluster) MustNewMember(t testutil.TB) *Member {
	dir := t.TempDir()
	p := &process.Member{Name: fmt.Sprint("m", c.made), Program: serverProgram,
		Dir: filepath.Join(dir, "data"), Flags: c.cfg.flags(), TLS: c.clientTLS()}
	p.Log = filepath.Join(dir, "log")
	c.made++
	must(t, c.network.Add(p))
	m := &Member{cluster: c, process: p, GRPCURL: p.URL()}
	m.PeerURLs = types.MustNewURLs([]string{p.PeerURL()})
	m.ElectionTicks = int(electionTimeout / (10 * time.Millisecond))
	if c.cfg.UseBridge || p.TLS != nil { // the certificates of the tests are for loopback
		m.bridge = newBridge(t, p.Client)
		m.GRPCURL = strings.Replace(p.URL(), p.Client, m.bridge.addr, 1)
	}
	return m
}

func (c *Cluster) clientTLS() *tls.Config {
	if c.cfg.ClientTLS == nil {
		return nil
	}
	cfg, err := c.cfg.ClientTLS.ClientConfig()
	must(c.t, err)
	cfg.ServerName = "localhost"
	return cfg
}

// Launch starts the process, and returns when it listens. It does not wait for a quorum.
func (m *Member) Launch() error {
	if m.process.Running() {
		return fmt.Errorf("member %s runs already", m.process.Name)
	}
	if err := m.process.Spawn(); err != nil {
		return err
	}
	m.stopped.Store(new(make(chan struct{})))
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	err := m.process.Poll(ctx, func() error {
		conn, err := m.process.Place.Dial(ctx, m.process.Client)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if m.client == nil {
		m.client = m.cluster.connect(m.cluster.t, m.GRPCURL)
	}
	return err
}

// Restart starts a stopped member with its data.
func (m *Member) Restart(testutil.TB) error { return m.Launch() }

// Stop kills the process. In etcd's tests, a member does not hand over its leadership either.
func (m *Member) Stop(testutil.TB) {
	if m.process.Running() {
		m.process.Kill()
		close(*m.stopped.Load())
	}
}

// Terminate is Stop. The data stays until the test ends.
func (m *Member) Terminate(t testutil.TB) { m.Stop(t) }

// StopNotify returns a channel that is closed when Stop has ended the latest process.
func (m *Member) StopNotify() <-chan struct{} { return *m.stopped.Load() }

func (m *Member) close() {
	if m.client != nil && !m.clientTaken.Load() {
		_ = m.client.Close()
	}
	m.process.Kill()
	if m.bridge != nil {
		m.bridge.close()
	}
}

// URL returns the address of the member without its bridge.
func (m *Member) URL() string { return m.process.URL() }

// Bridge returns the link between the member and its clients.
func (m *Member) Bridge() *Bridge { return m.bridge }

// status uses a connection of its own: the test may have closed or redirected the member's client.
func (m *Member) status(ctx context.Context) (*pb.StatusResponse, error) {
	security := insecure.NewCredentials()
	if m.process.TLS != nil {
		security = credentials.NewTLS(m.process.TLS)
	}
	conn, err := grpc.NewClient(m.process.Client, grpc.WithTransportCredentials(security))
	if err != nil {
		return nil, err
	}
	status, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
	return status, errors.Join(err, conn.Close())
}

// ID returns the ID of a running member.
func (m *Member) ID() types.ID {
	status, err := m.status(context.Background())
	must(m.cluster.t, err)
	return types.ID(status.Header.MemberId)
}

// WaitStarted waits until the member answers a serializable read.
func (m *Member) WaitStarted(t testutil.TB) {
	await(t, func(ctx context.Context) error {
		_, err := m.client.Get(ctx, "/", clientv3.WithSerializable())
		return err
	})
}

// WaitOK waits until the member serves, has a leader, and knows the version of its cluster.
func (m *Member) WaitOK(t testutil.TB) {
	await(t, func(ctx context.Context) error {
		status, err := m.status(ctx)
		if err == nil && (status.Leader == 0 || status.StorageVersion == "") {
			return fmt.Errorf("member %s is not ready: %v", m.process.Name, status)
		}
		return err
	})
	m.WaitStarted(t)
}

// ReadyNotify waits until the member serves, and returns a closed channel.
func (m *Member) ReadyNotify() <-chan struct{} {
	m.WaitOK(m.cluster.t)
	ready := make(chan struct{})
	close(ready)
	return ready
}

// Metric returns the value of the first series that has the name and all labels, or else "".
func (m *Member) Metric(name string, labels ...string) (string, error) {
	_, page, err := m.process.Page("/metrics", testtime.Patience)
	for line := range strings.Lines(page) {
		lacks := func(label string) bool { return !strings.Contains(line, label) }
		if strings.HasPrefix(line, name) && !slices.ContainsFunc(labels, lacks) {
			words := strings.Fields(line)
			return words[len(words)-1], err
		}
	}
	return "", err
}

// InjectPartition drops all packets between the member and some others.
func (m *Member) InjectPartition(t testutil.TB, others ...*Member) {
	for _, other := range others {
		must(t, m.cluster.network.Part(m.process, other.process))
	}
}

// RecoverPartition ends all partitions. No test has two at once.
func (m *Member) RecoverPartition(t testutil.TB, _ ...*Member) {
	must(t, m.cluster.network.Heal())
}
