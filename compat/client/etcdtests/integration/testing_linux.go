package integration

import (
	"context"
	"log"
	"log/slog"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/testutil"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// These constants have etcd's values, for the tests that read them.
const (
	RequestWaitTimeout = 5 * time.Second
	ThroughProxy       = false
	DefaultMaxTxnOps   = 128
)

// The tests add members at fixed ports of loopback, which the cluster then dials. In a network of
// its own, the test program reaches nothing that it has not started.
func init() {
	if err := process.Isolate(); err != nil {
		log.Fatal(err)
	}
	slog.SetLogLoggerLevel(slog.LevelDebug) // only the output of a failed test is printed
}

// TestOption is an option of BeforeTest.
type TestOption struct{}

// WithFailpoint has no effect. The tests use it to slow etcd's raft down, and are valid without it.
func WithFailpoint(_, _ string) TestOption { return TestOption{} }

// BeforeTest gives a test its own directory, and fails it if it leaves a goroutine behind.
func BeforeTest(t testing.TB, _ ...TestOption) {
	testutil.RegisterLeakDetection(t)
	t.Chdir(t.TempDir())
}

// NewClient returns a client that the test has configured.
func NewClient(_ testing.TB, cfg clientv3.Config) (*clientv3.Client, error) {
	return clientv3.New(cfg)
}

// WaitClientV3 waits until a read succeeds.
func WaitClientV3(t testutil.TB, kv clientv3.KV) {
	await(t, func(ctx context.Context) error {
		_, err := kv.Get(ctx, "/")
		return err
	})
}

// GRPCAPI has the generated clients of two services.
type GRPCAPI struct {
	KV    pb.KVClient
	Watch pb.WatchClient
}

// ToGRPC returns generated clients that use the connection of a client.
func ToGRPC(c *clientv3.Client) GRPCAPI {
	conn := c.ActiveConnection()
	return GRPCAPI{KV: pb.NewKVClient(conn), Watch: pb.NewWatchClient(conn)}
}

// MakeSingleNodeClients returns a function that connects to the first member, and adds each new
// client to all.
func MakeSingleNodeClients(
	t testutil.TB, c *Cluster, all *[]*clientv3.Client,
) func() *clientv3.Client {
	return clientMaker(t, c.Members[:1], all)
}

// MakeMultiNodeClients is MakeSingleNodeClients with all members in turn.
func MakeMultiNodeClients(
	t testutil.TB, c *Cluster, all *[]*clientv3.Client,
) func() *clientv3.Client {
	return clientMaker(t, c.Members, all)
}

func clientMaker(t testutil.TB, to []*Member, all *[]*clientv3.Client) func() *clientv3.Client {
	var mu sync.Mutex
	return func() *clientv3.Client {
		mu.Lock()
		defer mu.Unlock()
		m := to[len(*all)%len(to)]
		c := m.cluster.connect(t, m.GRPCURL)
		*all = append(*all, c)
		return c
	}
}

// CloseClients closes clients, and fails the test at an error.
func CloseClients(t testutil.TB, all []*clientv3.Client) {
	for _, c := range all {
		must(t, c.Close())
	}
}

func must(t testutil.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// await repeats check until it succeeds. Examples have no testing.TB, which testtime.Until needs.
func await(t testutil.TB, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	must(t, testtime.Poll(ctx, func() error { return check(ctx) }))
}
