package robustness

import (
	"context"
	"errors"
	"flag"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/pkg/v3/expect"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var sickRounds = flag.Int("sick", 0, "how many rounds with a sick member to run; they need strace")

// Six rounds have each sickness on a leader and on a follower.
func TestSickRounds(t *testing.T) {
	playRounds(t, *sickRounds, func(t *testing.T, n int) scenarios.TestScenario {
		s := plan(t, n/7*8+n%7) // one with three members
		s.Failpoint = sickness{[]string{"cut", "syncHangs", "syncFails"}[n%3], n % 2}
		return s
	})
}

// sickness lasts until the member has sent its clients away for a while.
type sickness struct {
	kind        string
	afterLeader int // the place of the member
}

func (s sickness) Name() string { return s.kind + []string{"Leader", "Follower"}[s.afterLeader] }

func (sickness) Available(c e2e.EtcdProcessClusterConfig, m e2e.EtcdProcess,
	_ traffic.Profile) bool {
	return c.ClusterSize > 1 && m.PeerProxy() != nil
}

func (s sickness) Inject(ctx context.Context, _ *testing.T, _ *zap.Logger,
	cluster *e2e.EtcdProcessCluster, _ time.Time, _ identity.Provider) ([]report.ClientReport,
	error) {
	leader, err := leaderOf(ctx, cluster.EndpointsGRPC())
	if err != nil {
		return nil, err
	}
	m := cluster.Procs[(leader+s.afterLeader)%len(cluster.Procs)]
	running := m.Logs().(*expect.ExpectProcess)
	undo, err := s.begin(m, running.Pid())
	if err != nil {
		return nil, err
	}
	defer undo()
	err = testtime.Poll(ctx, func() error {
		if !strings.Contains(strings.Join(running.Lines(), ""), "sends its clients") {
			return errors.New("the member keeps its clients")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	time.Sleep(3 * time.Second) // real time: the fault lasts at least so long.
	if s.kind != "syncFails" {
		return nil, nil
	}
	if err := m.Wait(ctx); err != nil {
		return nil, err
	}
	return nil, m.Start(ctx)
}

func leaderOf(ctx context.Context, endpoints []string) (int, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	for i := 0; ; i = (i + 1) % len(endpoints) {
		if s, err := c.Status(ctx, endpoints[i]); err != nil || s.Leader == s.Header.MemberId {
			return i, err
		}
	}
}

func (s sickness) begin(m e2e.EtcdProcess, pid int) (undo func(), err error) {
	switch s.kind {
	case "syncHangs":
		return process.ChangeSyncs("delay_enter=600s", pid)
	case "syncFails":
		return process.ChangeSyncs("error=EIO", pid)
	}
	p := m.PeerProxy()
	p.BlackholeTx()
	p.BlackholeRx()
	return func() { p.UnblackholeTx(); p.UnblackholeRx() }, nil
}
