package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

// ClusterConfig has the settings that the tests change. A zero value stands for the default.
type ClusterConfig struct {
	Size      int
	UseBridge bool
	ClientTLS *transport.TLSInfo
	PeerTLS   *transport.TLSInfo // has no effect: its only test has one member

	DisableStrictReconfigCheck  bool
	GRPCKeepAliveMinTime        time.Duration
	MaxLearners                 int
	MaxRequestBytes             uint
	QuotaBackendBytes           int64
	SnapshotCount               uint64
	WatchProgressNotifyInterval time.Duration

	ClientMaxCallSendMsgSize int
	ClientMaxCallRecvMsgSize int
}

// progressInterval is the default of ClusterConfig.WatchProgressNotifyInterval.
var progressInterval time.Duration

// GetProgressReportInterval returns what SetProgressReportInterval has set.
func GetProgressReportInterval() time.Duration { return progressInterval }

// SetProgressReportInterval sets the interval of progress notifications for later clusters.
func SetProgressReportInterval(d time.Duration) { progressInterval = d }

func (c *ClusterConfig) flags() []string {
	flags := []string{
		fmt.Sprint("--election-timeout=", electionTimeout.Milliseconds()),
		fmt.Sprint("--heartbeat-interval=", electionTimeout.Milliseconds()/10),
		fmt.Sprint("--strict-reconfig-check=", !c.DisableStrictReconfigCheck),
		"--bcrypt-cost=4",
		"--log-level=warn",
	}
	flags = withFlag(flags, "grpc-keepalive-min-time", c.GRPCKeepAliveMinTime)
	flags = withFlag(flags, "max-learners", c.MaxLearners)
	flags = withFlag(flags, "max-request-bytes", c.MaxRequestBytes)
	flags = withFlag(flags, "quota-backend-bytes", c.QuotaBackendBytes)
	flags = withFlag(flags, "snapshot-count", c.SnapshotCount)
	flags = withFlag(flags, "watch-progress-notify-interval", progressInterval)
	flags = withFlag(flags, "watch-progress-notify-interval", c.WatchProgressNotifyInterval)
	if files := c.ClientTLS; files != nil {
		flags = append(flags, "--cert-file", files.CertFile, "--key-file", files.KeyFile,
			"--trusted-ca-file", files.TrustedCAFile,
			fmt.Sprint("--client-cert-auth=", files.ClientCertAuth))
	}
	return flags
}

// withFlag adds a flag, unless its value is zero.
func withFlag[T comparable](flags []string, name string, value T) []string {
	var zero T
	if value == zero {
		return flags
	}
	return append(flags, fmt.Sprintf("--%s=%v", name, value))
}

// Cluster is a number of members, each with a client of its own.
type Cluster struct {
	Members []*Member

	t         testutil.TB
	cfg       ClusterConfig
	network   process.Network
	made      int // members, also those that have not joined
	terminate sync.Once
}

// NewCluster starts a cluster, and returns when all members serve.
func NewCluster(t testutil.TB, cfg *ClusterConfig) *Cluster {
	c := &Cluster{t: t, cfg: *cfg}
	t.Cleanup(func() { c.Terminate(t) })
	for range cfg.Size {
		c.Members = append(c.Members, c.MustNewMember(t))
	}
	for _, m := range c.Members {
		m.process.Flags = append(m.process.Flags, "--initial-cluster", c.initialCluster())
		must(t, m.Launch())
	}
	for _, m := range c.Members {
		m.WaitOK(t)
	}
	// A member syncs its commit index only with a later entry. Without one, it could forget at a
	// kill that it has started, which a member of etcd's framework never does. The entry deletes
	// nothing, so the revision stays.
	for _, m := range c.Members {
		await(t, func(ctx context.Context) error {
			_, err := m.client.Delete(ctx, "nothing")
			return err
		})
	}
	return c
}

func (c *Cluster) initialCluster() string {
	var members []string
	for _, m := range c.Members {
		members = append(members, m.process.Name+"="+m.process.PeerURL())
	}
	return strings.Join(members, ",")
}

// Terminate closes the members' clients, and kills the members.
func (c *Cluster) Terminate(testutil.TB) {
	c.terminate.Do(func() {
		for _, m := range c.Members {
			m.close()
			if c.t.Failed() {
				c.t.Logf("the log of %s:\n%s", m.process.Name, m.process.LogTail())
			}
		}
		must(c.t, c.network.Close())
	})
}

// Client returns the client of a member.
func (c *Cluster) Client(i int) *clientv3.Client { return c.Members[i].client }

// RandClient returns the client of any member.
func (c *Cluster) RandClient() *clientv3.Client { return c.Client(rand.IntN(len(c.Members))) }

// TakeClient leaves it to the test to close the client of a member.
func (c *Cluster) TakeClient(i int) { c.Members[i].clientTaken.Store(true) }

// ClusterClient returns a new client of all members.
func (c *Cluster) ClusterClient(t testutil.TB) (*clientv3.Client, error) {
	var endpoints []string
	for _, m := range c.Members {
		endpoints = append(endpoints, m.GRPCURL)
	}
	client := c.connect(t, endpoints...)
	t.Cleanup(func() { _ = client.Close() })
	return client, nil
}

func (c *Cluster) connect(t testutil.TB, endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:          endpoints,
		TLS:                c.clientTLS(),
		MaxCallSendMsgSize: c.cfg.ClientMaxCallSendMsgSize,
		MaxCallRecvMsgSize: c.cfg.ClientMaxCallRecvMsgSize,
	})
	must(t, err)
	return client
}

// WaitLeader waits until all running members follow one of them, and returns its index.
func (c *Cluster) WaitLeader(t testutil.TB) int { return c.WaitMembersForLeader(t, c.Members) }

// WaitMembersForLeader is WaitLeader for some members. The index is one of members.
func (c *Cluster) WaitMembersForLeader(t testutil.TB, members []*Member) (leader int) {
	await(t, func(ctx context.Context) error {
		leader = -1
		followed := map[uint64]bool{}
		for i, m := range members {
			if !m.process.Running() {
				continue
			}
			status, err := m.status(ctx)
			if err != nil {
				return err
			}
			followed[status.Leader] = true
			if status.Leader == status.Header.MemberId {
				leader = i
			}
		}
		if leader < 0 || len(followed) > 1 {
			return errors.New("the members do not agree on a leader among them")
		}
		return nil
	})
	return leader
}

// GetLearnerMembers returns the learners in the first member's list.
func (c *Cluster) GetLearnerMembers() ([]*pb.Member, error) {
	list, err := c.Client(0).MemberList(context.Background())
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list.Members, func(m *pb.Member) bool { return !m.IsLearner }), nil
}

// InitializeMemberWithResponse prepares the launch of a member that the test has added.
func (c *Cluster) InitializeMemberWithResponse(
	_ testutil.TB, m *Member, _ *clientv3.MemberAddResponse,
) {
	c.Members = append(c.Members, m)
	m.process.Flags = append(m.process.Flags, "--initial-cluster", c.initialCluster(),
		"--initial-cluster-state", "existing")
}

// AddAndLaunchLearnerMember adds a learner, and returns when it serves.
func (c *Cluster) AddAndLaunchLearnerMember(t testutil.TB) {
	m := c.MustNewMember(t)
	added, err := c.Client(0).MemberAddAsLearner(context.Background(), m.PeerURLs.StringSlice())
	must(t, err)
	c.InitializeMemberWithResponse(t, m, added)
	must(t, m.Launch())
	m.WaitOK(t)
}
