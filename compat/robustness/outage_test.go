package robustness

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/test/testtime"
)

// outage stops a member until the others have made twice keptEntries revisions.
type outage struct {
	name  string
	begin func(context.Context, e2e.EtcdProcess) error
	end   func(context.Context, e2e.EtcdProcess) error
}

// keptEntries is the number of applied entries that members keep for slow members in rounds with
// outages.
const keptEntries = 100

var (
	// frozen pauses the process. Its connections stay open, and it does not notice the time in
	// between: a leader still believes that it is the leader.
	frozen = &outage{
		name:  "freeze",
		begin: func(_ context.Context, m e2e.EtcdProcess) error { return m.Pause() },
		end:   func(_ context.Context, m e2e.EtcdProcess) error { return m.Resume() },
	}
	// down kills the process. When it starts again, the others no longer have the entries that it
	// needs, and send a snapshot.
	down = &outage{
		name: "killUntilSnapshot",
		begin: func(ctx context.Context, m e2e.EtcdProcess) error {
			if err := m.Kill(); err != nil {
				return err
			}
			return m.Wait(ctx)
		},
		end: func(ctx context.Context, m e2e.EtcdProcess) error { return m.Start(ctx) },
	}
)

func (o *outage) Name() string { return o.name }

func (o *outage) Available(c e2e.EtcdProcessClusterConfig, _ e2e.EtcdProcess,
	_ traffic.Profile) bool {
	return c.ClusterSize > 1 && c.ServerConfig.SnapshotCatchUpEntries == keptEntries
}

func (o *outage) Inject(ctx context.Context, _ *testing.T, _ *zap.Logger,
	cluster *e2e.EtcdProcessCluster, _ time.Time, _ identity.Provider) ([]report.ClientReport,
	error) {
	n := rand.Intn(len(cluster.Procs))
	c, err := clientv3.New(clientv3.Config{
		Endpoints: slices.Delete(slices.Clone(cluster.EndpointsGRPC()), n, n+1),
		Logger:    zap.NewNop(),
	})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := o.begin(ctx, cluster.Procs[n]); err != nil {
		return nil, err
	}
	passed := waitForRevisions(ctx, c, 2*keptEntries)
	if err := o.end(ctx, cluster.Procs[n]); err != nil {
		return nil, err
	}
	return nil, passed
}

// waitForRevisions waits until a cluster has made n more revisions.
func waitForRevisions(ctx context.Context, c *clientv3.Client, n int64) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var enough int64
	return testtime.Poll(ctx, func() error {
		r, err := c.Get(ctx, "any")
		if err != nil {
			giveUp()
			return fmt.Errorf("read from the remaining members: %w", err)
		}
		if enough == 0 {
			enough = r.Header.Revision + n
		}
		if r.Header.Revision < enough {
			return fmt.Errorf("the revision is %d, and not yet %d", r.Header.Revision, enough)
		}
		return nil
	})
}
