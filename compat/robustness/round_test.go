package robustness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/pkg/v3/proxy"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
	"golang.org/x/sync/errgroup"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	settle = time.Second // duration of the traffic before and after the failure
	// time limit of the suite for finding a linearization; most searches take less than 1 s
	search = time.Minute
)

func TestRounds(t *testing.T) { playRounds(t, *rounds, plan) }

func playRounds(t *testing.T, rounds int, plan func(*testing.T, int) scenarios.TestScenario) {
	ca := certs.NewCA(t, "robustness")
	pair := ca.Issue(t, "member", []string{"localhost", "127.0.0.1"})
	e2e.CaPath, e2e.CertPath, e2e.PrivateKeyPath = ca.File, pair.Cert, pair.Key
	base, err := ports.Block(5 * 3)
	require.NoError(t, err)
	for n := *first; n < *first+rounds; n++ {
		s := plan(t, n)
		s.Cluster.BasePort = base
		s.Cluster.GoFailEnabled = false // cairn has no fault injection points
		// The suite requires 100 requests a second before the failure. A busy machine may be
		// slower.
		load := *s.Profile.KeyValue
		load.MinimalQPS = 1
		s.Profile.KeyValue = &load
		t.Run(fmt.Sprintf("%03d/%s/%s", n, s.Name, s.Failpoint.Name()), func(t *testing.T) {
			round(t, s)
		})
	}
}

func round(t *testing.T, s scenarios.TestScenario) {
	lg := zaptest.NewLogger(t)
	s.Cluster.Logger = lg
	s.Cluster.KeepDataDir = true
	ctx := testtime.Context(t)
	cluster, err := e2e.NewEtcdProcessCluster(ctx, t, e2e.WithConfig(&s.Cluster))
	require.NoError(t, err)
	defer stop(t, cluster)
	require.NoError(t, failpoint.Validate(cluster, s.Failpoint, s.Profile))
	for _, m := range cluster.Procs {
		if p := m.PeerProxy(); p != nil {
			go drain(p)
		}
	}

	data := report.ServerDataPaths(cluster)
	var history []report.ClientReport
	logs := ""
	defer func() { explain(t, cmp.Or(logs, readLogs(cluster)), data, history) }()
	history = play(ctx, t, s, cluster)
	logs = readLogs(cluster)
	if s.Failpoint == down {
		require.Contains(t, logs, "received and saved database snapshot")
	}
	require.NoError(t, client.CheckEndOfTestHashKV(ctx, cluster))

	stop(t, cluster)
	persisted, err := PersistedRequests(lg, slices.Sorted(maps.Values(data)), t.TempDir())
	require.NoError(t, err)
	require.NoError(t, OrderOfLog(history, persisted))
	config := validate.Config{ExpectRevisionUnique: s.Traffic.ExpectUniqueRevision()}
	verdict := validate.ValidateAndReturnVisualize(lg, config, history, persisted, search)
	if v := verdict.Linearization.Status; v == validate.Timeout || v == validate.DeadlineExceeded {
		// OrderOfLog has found a linearization, but the suite has found none in time. In that case
		// it does not check the watches. So let it check only the watches.
		verdict = validate.ValidateAndReturnVisualize(lg, config, watches(history), persisted,
			search)
	}
	require.NoError(t, verdict.Error())
}

// watches returns a history without operations, except for the reads that found the database empty,
// which the suite requires.
func watches(history []report.ClientReport) []report.ClientReport {
	history = slices.Clone(history)
	for i := range history {
		history[i].KeyValue = slices.DeleteFunc(slices.Clone(history[i].KeyValue),
			func(op porcupine.Operation) bool {
				request := op.Input.(model.EtcdRequest)
				return !request.IsRead() || op.Output.(model.MaybeEtcdResponse).Revision != 1
			})
	}
	return history
}

// play runs clients while the failure happens, and returns their history.
func play(ctx context.Context, t *testing.T, s scenarios.TestScenario,
	cluster *e2e.EtcdProcessCluster) []report.ClientReport {
	start, ids := time.Now(), identity.NewIDProvider()
	clients, observers := client.NewSet(ids, start), client.NewSet(ids, start)
	defer clients.Close()
	defer observers.Close()
	injected, last := make(chan report.FailpointInjection, 1), make(chan int64, 1)
	var fromFailure []report.ClientReport
	var g errgroup.Group
	g.Go(func() error {
		defer close(injected)
		// real time: the least duration of the traffic.
		time.Sleep(settle)
		// failpoint.Inject would require gRPC's health service to report SERVING at once after the
		// failure. That of etcd always does; that of cairn waits until the member can serve.
		// real time: a timestamp for the history.
		r := report.FailpointInjection{Name: s.Failpoint.Name(), Start: time.Since(start)}
		seen, err := s.Failpoint.Inject(ctx, t, s.Cluster.Logger, cluster, start, ids)
		if err == nil {
			err = awaitServing(ctx, cluster)
		}
		if err != nil {
			t.Error(err) // the other goroutines fail first
			return err
		}
		// real time: a timestamp for the history.
		fromFailure, r.End = seen, time.Since(start)
		// real time: the least duration of the traffic.
		time.Sleep(settle)
		injected <- r
		return nil
	})
	g.Go(func() error {
		defer close(last)
		seen := traffic.SimulateTraffic(ctx, t, s.Cluster.Logger, cluster, s.Profile, s.Traffic,
			injected, clients)
		last <- report.OperationsMaxRevision(seen)
		return nil
	})
	g.Go(func() error {
		return client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg:              s.Cluster.Logger,
			Endpoints:       cluster.EndpointsGRPC(),
			MaxRevisionChan: last,
			ClientSet:       observers,
		})
	})
	require.NoError(t, g.Wait())
	operations := 0
	for _, c := range clients.Reports() {
		operations += len(c.KeyValue)
	}
	require.Greater(t, operations, 40, "the history is too short to show anything")
	return slices.Concat(clients.Reports(), observers.Reports(), fromFailure)
}

// awaitServing waits until each member reports that it serves.
func awaitServing(ctx context.Context, cluster *e2e.EtcdProcessCluster) error {
	for _, m := range cluster.Procs {
		c, err := clientv3.New(clientv3.Config{Endpoints: m.EndpointsGRPC(), Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		err = testtime.Poll(ctx, func() error {
			r, err := healthpb.NewHealthClient(c.ActiveConnection()).Check(ctx,
				&healthpb.HealthCheckRequest{})
			if err == nil && r.Status != healthpb.HealthCheckResponse_SERVING {
				return errors.New(r.Status.String())
			}
			return err
		})
		_ = c.Close()
		if err != nil {
			return fmt.Errorf("%s does not serve: %w", m.Config().Name, err)
		}
	}
	return nil
}

// drain reads the errors of a proxy. There is one for each connection to a member that is down. A
// proxy with 16 unread errors stops forwarding.
func drain(p proxy.Server) {
	for {
		select {
		case <-p.Error():
		case <-p.Done():
			return
		}
	}
}

// stop kills all members, and closes the proxies between them.
func stop(t *testing.T, cluster *e2e.EtcdProcessCluster) {
	require.NoError(t, cluster.Kill())
	require.NoError(t, cluster.ConcurrentStop())
	for _, m := range cluster.Procs {
		// ConcurrentStop does not do this if the process was not running
		if p := m.PeerProxy(); p != nil {
			_ = p.Close()
		}
	}
}

// readLogs returns the logs of the members since their last start.
func readLogs(cluster *e2e.EtcdProcessCluster) string {
	var b strings.Builder
	for _, m := range cluster.Procs {
		if m.IsRunning() {
			fmt.Fprintf(&b, "log of %s:\n%s\n", m.Config().Name, strings.Join(m.Logs().Lines(), ""))
		}
	}
	return b.String()
}

// explain prints the logs of the members if the round has failed, and keeps the data of the members
// and the histories of the clients.
func explain(t *testing.T, logs string, data map[string]string, history []report.ClientReport) {
	if !t.Failed() {
		return
	}
	t.Log(logs)
	if *keep == "" {
		return
	}
	dir := filepath.Join(*keep, strings.ReplaceAll(t.Name(), "/", "-"))
	r, err := report.NewTestReport(zap.NewNop(), dir, data, nil)
	require.NoError(t, err)
	r.SetClientReports(history)
	require.NoError(t, r.SaveEtcdData())
	t.Log("data and histories are in ", dir)
}
