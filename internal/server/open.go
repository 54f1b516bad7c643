package server

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/lifecycle"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/survey"
)

// memberData is the log and the state of a member, both open.
type memberData struct {
	log       *wal.Log
	recovered *wal.Recovered
	machine   *machine.Machine
	plan      *lifecycle.Start
}

func (d *memberData) close() {
	if d.machine != nil {
		_ = d.machine.Engine().Close()
	}
	_ = d.log.Close()
}

// open opens the data of the member, starts the host on it, and makes the gRPC server.
func (s *Server) open(ctx context.Context, joined *bootstrap.Cluster) error {
	passwords, err := password.New(password.Config{Cost: s.bcryptCost()})
	if err != nil {
		return err
	}
	s.registry.MustRegister(certCollector(s.tls), filesCollector{s})
	if s.cfg.Inspect {
		s.latencies = latency.NewSet()
	}
	metrics := host.NewMetrics(s.registry)
	data, err := s.openData(ctx, joined, metrics)
	if err != nil {
		return err
	}
	if err := s.startHost(data, metrics); err != nil {
		data.close()
		return err
	}
	findFirstPeers(s, data)
	s.users = newUsers(s.host, s.tokens, passwords)
	s.users.Refusals = access.NewRefusals(s.log)
	s.life = s.process.NewMember(data.plan, lifecycle.Parts{Host: s.host, Peers: s.peers,
		Passwords: passwords, Report: s.report().Make, ArchiveReport: s.archiveReport,
		ReadPromotion: func(ctx context.Context) error {
			return s.shipper.ReadPromotionAtStart(ctx)
		}})
	if s.cfg.Inspect {
		s.samples, s.owners = &access.Samples{}, &access.Owners{}
	}
	token.KeepSignOuts(s.tokens, s.dir, s.log)
	s.rpc = s.newRPC()
	s.rpc.RegisterHealer(s)
	s.inspect = s.newInspect()
	s.rpc.Register(&inspectpb.Inspect_ServiceDesc, s.inspect)
	s.rpc.Register(&inspectpb.Coordination_ServiceDesc, s.inspect)
	s.rpc.Register(&inspectpb.Past_ServiceDesc, s.inspect)
	s.registry.MustRegister(s.inspect.ProgramMetrics(s.cfg.MetricsPrefixes > 0))
	if n := s.cfg.MetricsPrefixes; n > 0 {
		s.registry.MustRegister(s.inspect.Metrics(n))
	}
	return nil
}

// openData opens the log and the database. At the first start it finds the cluster of the member,
// and creates the log.
func (s *Server) openData(
	ctx context.Context, joined *bootstrap.Cluster, metrics *host.Metrics,
) (*memberData, error) {
	cfg := &s.cfg
	start, err := s.examineData(ctx)
	if err != nil {
		return nil, err
	}
	defer start.Close()
	plan, err := s.process.Plan(ctx, start, joined)
	if err == nil {
		err = s.commitData(start)
	}
	if err != nil {
		return nil, err
	}
	s.warnOfReaders()
	dir, options := s.dir, s.walOptions(metrics)
	if plan.Mode == lifecycle.Bootstrap || plan.Mode == lifecycle.Join {
		begin := plan.Cluster
		s.log.Info("starting local member", "local-member-id", begin.Me.ID.String(),
			"cluster-id", begin.ID.String(), "name", cfg.Name, "joining", begin.Joining)
		var members []cluster.Member
		if plan.Mode == lifecycle.Bootstrap {
			members = begin.Members
		}
		if err := dir.CreateLog(begin.Me.ID, begin.ID, members, options); err != nil {
			return nil, err
		}
	} else if cfg.Discovery.URL != "" || cfg.Discovery.SRV != "" {
		s.log.Warn("ignoring discovery options: the member already belongs to a cluster")
	}
	if err := dir.EndJoining(); err != nil {
		return nil, err
	}
	if cfg.Env().FS == nil {
		var release func()
		options.Queue, release = diskqueue.ForLog(dir.Log)
		s.closers.push(release)
	}
	dir.FS = s.logFS
	log, recovered, err := dir.OpenLog(options)
	if err != nil {
		return nil, err
	}
	data := &memberData{log: log, recovered: recovered, plan: plan}
	if r := recovered.Repaired; r != nil {
		s.log.Warn("repaired a torn write at the end of the log", "repair", fmt.Sprint(*r))
	}
	dir.FS, dir.Logger, dir.QuotaBytes = s.fs, s.log, cfg.QuotaBackendBytes
	dir.Memory = memory.Limit(cfg.Memory())
	s.databases = dir.Databases(machineConfig(cfg), s.files.Database)
	if data.machine, err = start.Open(s.databases, recovered.Start.Index); err != nil {
		data.close()
		return nil, err
	}
	if err := s.process.Apply(plan, log, recovered, data.machine.View()); err != nil {
		data.close()
		return nil, err
	}
	s.log.Info("opened data directory", "dir", cfg.DataDir, "applied-index", data.machine.Applied(),
		"log-entries", len(recovered.Entries), "revision", data.machine.View().KV.Rev(),
		"took", time.Since(s.started).String())
	return data, nil
}

// walOptions returns options with which the log reports its writes and syncs.
func (s *Server) walOptions(metrics *host.Metrics) wal.Options {
	return wal.Options{
		Background: true,
		NoteSize:   true,
		OnSync: func(d time.Duration) {
			metrics.Fsync.Observe(d.Seconds())
			if d > slowSync {
				s.log.Warn("slow fdatasync", "took", d.String(),
					"expected-duration", slowSync.String())
			}
			s.syncs.Add(d)
			s.latencies.Syncs.Add(d)
		},
		OnWrite: func(n int, d time.Duration) {
			metrics.WALWrite.Observe(d.Seconds())
			metrics.WALBytes.Add(float64(n))
		},
	}
}

// machineConfig returns the options of the replicated state.
func machineConfig(c *config.Config) machine.Config {
	keyspace := mvcc.OptionsWithin(c.KeyspaceMemory())
	if n := c.Env().ValueBytes; n > 0 {
		keyspace.Values, keyspace.Recent = n, n/2
	}
	processors := memory.Limit(c.Memory()).Processors(c.MaxRequestBytes)
	keyspace.Parallel = func(n int, f func(int)) { onProcessors(processors, n, f) }
	return machine.Config{MinLeaseTTLSeconds: c.MinLeaseTTL(), MaxLearners: c.MaxLearners,
		Keyspace: keyspace, Misread: c.Env().Misread}
}

// onProcessors calls f for 0 to n-1, on so many processors at once, and waits for all calls.
func onProcessors(processors, n int, f func(int)) {
	var calls errgroup.Group
	calls.SetLimit(processors)
	for i := range n {
		calls.Go(func() error {
			f(i)
			return nil
		})
	}
	_ = calls.Wait() // no call fails
}

// bootstrapOptions returns what the first start needs to find the cluster of this member.
func (s *Server) bootstrapOptions() bootstrap.Options {
	return bootstrap.Options{
		Name:                  s.cfg.Name,
		PeerURLs:              s.cfg.InitialAdvertisePeerURLs,
		Token:                 s.cfg.InitialClusterToken,
		InitialCluster:        s.cfg.InitialCluster,
		RequireInitialCluster: s.cfg.RequireInitialCluster,
		Existing:              s.cfg.InitialClusterState == config.ClusterExisting,
		Discovery:             s.cfg.Discovery,
		Version:               Version,
		MinVersion:            minClusterVersion,
		Peers:                 s.others,
		Logger:                s.log,
	}
}

// warnOfReaders logs a warning if other users of the computer may read the data directory.
func (s *Server) warnOfReaders() {
	fi, err := os.Stat(s.cfg.DataDir)
	if err != nil || fi.Mode().Perm()&0o077 == 0 {
		return
	}
	s.log.Warn("check file permission", "error", fmt.Sprintf("directory %q exist, but "+
		"the permission is %q. The recommended permission is %q to prevent possible unprivileged access to the data",
		s.cfg.DataDir, fi.Mode().String(), "-rwx------"))
}

// slowSync is how long a sync of the log may take before the log of the server has a warning.
const slowSync = time.Second

func (s *Server) startHost(data *memberData, metrics *host.Metrics) (err error) {
	cfg := &s.cfg
	retention, err := cfg.Retention()
	if err != nil {
		return err
	}
	s.host, err = host.Start(host.Config{
		MemberID:   cluster.ID(data.recovered.Metadata.NodeID),
		ClusterID:  cluster.ID(data.recovered.Metadata.ClusterID),
		DataDir:    s.dir.DataDisk(),
		FS:         s.fs,
		SlowApply:  cfg.WarningApplyDuration,
		Sessions:   s.tokens,
		Caller:     redirect.CallerOf,
		Machine:    data.machine,
		Log:        data.log,
		Recovered:  data.recovered,
		Logger:     s.log,
		Metrics:    metrics,
		Connect:    s.connect,
		Peers:      data.plan.Cluster.Members,
		Others:     s.others,
		Stores:     s.databases,
		Witnesses:  s.process.Witnesses(data.plan),
		Quarantine: s.quarantine(cluster.ID(data.recovered.Metadata.NodeID)),
		Notebook:   s.notebook(cluster.ID(data.recovered.Metadata.ClusterID)),

		LocalHistory: s.newLocalHistory(data.machine.View().KV.Rev()),

		Moves:       new(s.bootstrapOptions()).Moves,
		RaiseFormat: s.dir.RaiseFormat,
		Labels:      s.databases,
		Settings: replica.Settings{
			Raft: replica.Raft{
				Tick:          cfg.HeartbeatInterval,
				ElectionTicks: cfg.ElectionTicks(),
				PreVote:       cfg.PreVote,
				SuspectEarly:  config.SuspectsEarly(&s.cfg),
				KeepEntries:   cfg.SnapshotCatchupEntries,
				Memory:        memory.Limit(cfg.Memory()),
			},
			Name:            cfg.Name,
			ClientURLs:      serverurl.Strings(cfg.AdvertiseClientURLs),
			Version:         Version,
			MaxRequestBytes: cfg.MaxRequestBytes,
			QuotaBytes:      cfg.QuotaBackendBytes,
			IndexLimits:     indexLimits(cfg),
			CheckEvery:      cfg.CorruptCheckTime,
			CheckAtStart:    cfg.InitialCorruptCheckMaxBytes,
			Retention:       retention,
			CompareEvery:    cfg.CompareEvery(),
			DowngradeEvery:  cfg.DowngradeCheckTime,
			Mirror:          cfg.Mirror(),
			NoWindow:        cfg.Env().NoWindow,
			StrictChecks:    cfg.StrictReconfigCheck,
			Autopilot: replica.Autopilot{Enabled: cfg.Autopilot.Enabled, Zone: cfg.Autopilot.Zone,
				Priority: cfg.Autopilot.LeaderPriority, ReplaceAfter: cfg.Autopilot.ReplaceAfter,
				Token: new(s.bootstrapOptions()).CharterToken()},
			RedirectClients: cfg.RedirectClients,
			Archived:        cfg.Archive.URL != "",
			ClockRevision:   data.plan.ClockRevision,
		},
	})
	return err
}

func indexLimits(c *config.Config) (l quota.IndexLimits) {
	l.Planned, l.Most = c.IndexMemory()
	return l
}

// connections has the limits of gRPC connections.
func connections(c *config.Config) v3.Connections {
	return v3.Connections{
		MaxStreams:        c.MaxConcurrentStreams,
		KeepaliveMinTime:  c.KeepaliveMinTime,
		KeepaliveInterval: c.KeepaliveInterval,
		KeepaliveTimeout:  c.KeepaliveTimeout,
	}
}

func (s *Server) newRPC() *v3.Server {
	cfg := &s.cfg
	s.calls = v3.NewMetrics(s.registry, cfg.Metrics == config.MetricsExtensive)
	s.calls.CountReads = s.host.CountOps
	s.advertised.Self = s.host.MemberID()
	return v3.New(s.host, v3.Config{
		Version:          Version,
		MaxRequestBytes:  cfg.MaxRequestBytes,
		MaxTxnOps:        cfg.MaxTxnOps,
		Connections:      connections(cfg),
		QuotaBytes:       cfg.QuotaBackendBytes,
		ProgressInterval: cfg.WatchProgressInterval,
		ElectionTimeout:  cfg.ElectionTimeout,
		Memory:           memory.Limit(cfg.Memory()),
		Pools:            s.pools,
		Waiting:          s.life.Gates.Reason,
		ExpectsUsers:     s.life.Gates.Ahead(survey.GateUsers),
		Health:           s.host,
		SlowRequest:      cfg.WarningUnaryRequestDuration,
		Users:            s.users,
		Samples:          s.samples,
		Latencies:        s.latencies,
		Owners:           s.owners,
		Advertised:       s.advertised,
		LeaseClock:       cfg.Env().LeaseClock,
		ClientCertAuth:   cfg.ClientTLS.ClientCertAuth,
		Tracer:           s.tracer.Handler(),
		Audit:            s.audit,
		Logger:           s.log,
		Metrics:          s.calls,
	})
}
