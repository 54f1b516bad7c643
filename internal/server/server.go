// Package server builds a member or a proxy from its parts. It is the only package that knows them
// all.
package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/advertise"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/api/tracing"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/lifecycle"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/admission"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/peer/signature"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Version is the etcd version whose behaviour the server shows.
const Version = "3.7.5"

// Server is a running member.
type Server struct {
	// dir is the data directory as the start has found it. openData gives it its final paths.
	dir datadir.Scanned

	cfg         config.Config
	log         *slog.Logger
	closers     closers
	host        *host.Host
	fs          vfs.FS // of the databases
	logFS       vfs.FS // the log must not wait for their files
	databases   *datadir.Databases
	peers       *peer.Transport
	others      *peer.Client
	keyring     *admission.Keyring
	signer      *signature.Signer // of the requests of others
	rpc         *v3.Server
	inspect     *inspect.Server
	clients     *listener.Listener // the first one for clients
	calls       *v3.Metrics
	registry    *prometheus.Registry
	serving     *serving
	peerServing *peerServing
	tls         tlsSources
	clientCerts inspect.ClientCertificates
	renewals    atomic.Pointer[renewalChecker] // nil without a peer certificate
	keys        *clustersecret.Keys            // nil if the cluster has no secret
	files       listener.OpenFiles
	tokens      token.Provider
	tokenPeers  atomic.Pointer[peer.Transport] // peers; logins are applied before it is set
	users       *access.Users
	samples     *access.Samples // of the latest calls; nil if none are kept
	latencies   latency.Set     // for the charts of the console
	owners      *access.Owners  // of leases; nil if none are kept
	advertised  *advertise.URLs
	pools       *memory.Pools // of all calls
	process     *lifecycle.Process
	life        *lifecycle.Member
	shipper     *archive.Shipper // nil without --archive
	past        *archive.Local
	audit       *audit.Log      // nil if there is none
	tracer      *tracing.Tracer // nil if calls are not traced
	saving      sync.Mutex      // of saveBeforeHeal
	started     time.Time
	syncs       latency.Recent // durations of the latest syncs of the log
	quit        chan struct{}  // closed by Stop
	background  sync.WaitGroup // goroutines that end when quit is closed
	serves      bool           // the start has succeeded
}

// Start opens or creates the data directory, and starts the member. It returns when clients are
// served, or with the reason why they cannot be.
func Start(ctx context.Context, cfg config.Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	dir, err := cfg.Dir().ScanKnown() // logs and certificates may go there, too
	if err != nil {
		return nil, err
	}
	ownLog, err := cfg.OpenOwnLog()
	if err != nil {
		return nil, err
	}
	cfg.Warn(cfg.Logger)
	s := &Server{cfg: cfg, log: cfg.Logger, registry: prometheus.NewRegistry(), started: time.Now()}
	s.dir = dir
	s.closers.pushErr(ownLog.Close)
	s.fs, s.logFS = s.openFS(), s.openFS()
	if err := s.start(ctx); err != nil {
		return nil, lifecycle.WithNextSteps(&cfg, s.closers.fail(err))
	}
	return s, nil
}

func (s *Server) openFS() vfs.FS {
	if fs := s.cfg.Env().FS; fs != nil {
		return fs
	}
	fs := vfs.NewGradualAs(s.cfg.Dir().Homes()...)
	s.closers.push(fs.Close)
	return fs
}

func (s *Server) start(ctx context.Context) (err error) {
	cfg := &s.cfg
	s.logStart()
	if err = s.openTokens(); err != nil {
		return err
	}
	s.closers.push(s.tokens.Close)
	if err = s.openAudit(); err != nil {
		return err
	}
	s.closers.pushErr(s.closeAudit)
	if err = s.openTracing(ctx); err != nil {
		return err
	}
	s.closers.push(s.tracer.Close)
	s.registry.MustRegister(droppedLines())
	s.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(
		collectors.ProcessCollectorOpts{}), buildMetric(buildinfo.Read()),
		config.FeatureMetric(cfg))
	if cfg.MemoryLock {
		if err = lockMemory(); err != nil {
			return err
		}
	}
	// The addresses come first: a member that nobody can reach should not touch its data.
	const databases = 2 // the one in use, and one that the member receives
	if s.files, err = listener.DivideOpenFiles(databases); err != nil {
		return err
	}
	if s.tls, err = openTLS(cfg, s.log, false); err != nil {
		return err
	}
	if s.keys, err = clustersecret.Open(cfg.ClusterSecretFile, cfg.ClusterSecret,
		s.log); err != nil {
		return err
	}
	s.closers.push(s.keys.Close)
	archived, err := s.openArchive()
	if err != nil {
		return err
	}
	s.warnOfPeerRisks()
	s.signer = signature.NewSigner()
	s.others = s.newPeerClient()
	s.closers.push(s.others.Close)
	s.process = s.newProcess(archived)
	joined, err := s.process.AwaitCluster(ctx)
	if err != nil {
		return err
	}
	clients, peers, err := s.listen()
	if err != nil {
		return err
	}
	s.closers.push(func() { listener.CloseAll(clients.all()) })
	s.clients = clients.clients[0]
	s.files.LimitConnections(slices.Concat(clients.clients, clients.http), clients.metrics, peers,
		s.log)
	s.advertised = &advertise.URLs{IsDefault: cfg.AdvertisesDefault()}
	if len(cfg.AdvertiseClientURLs) == 0 {
		cfg.AdvertiseClientURLs = reachable(cfg.ListenClientURLs, clients.clients)
	}
	s.pools = newPools(cfg.Memory(), cfg.MaxRequestBytes, s.registry)
	s.closers.push(s.background.Wait)
	s.peerServing = servePeers(peers, s.keys, cfg, s.log)
	s.closers.pushErr(s.peerServing.stop)
	if err := s.open(ctx, joined); err != nil {
		return err
	}
	s.closers.pushErr(s.host.Stop)
	s.registry.MustRegister(s.host.AutopilotMetrics()...)
	if s.audit != nil {
		s.host.AuditSteps(s.audit.Note)
	}
	s.startLocalHistory()
	s.startShipper(archived)
	s.peerServing.setHandler(s.peerHandler())
	s.closers.push(s.life.Watch(ctx))
	if err := s.serve(clients); err != nil {
		return err
	}
	var grace time.Duration // for the calls of clients; there are none before the member is ready
	s.closers.push(func() { s.serving.stop(grace) })
	if err := s.life.AwaitGates(ctx); err != nil {
		return err
	}
	s.serves, grace = true, s.host.RequestTimeout()
	s.closers.push(s.host.HandOver)
	s.noteStart(ctx)
	s.watchRenewals(ctx)
	s.keepRenewers()
	serving, stop := context.WithCancel(context.Background())
	s.background.Go(func() { repeatSignOuts(serving, s.tokens, s.host) })
	s.closers.push(stop)
	s.closers.push(keepSignOutsSaved(s.tokens)) // before the data directory is released
	s.rpc.SetReady()
	s.quit = make(chan struct{})
	s.closers.push(func() { close(s.quit) })
	s.background.Go(s.awaitDeparture)
	if cfg.Inspect {
		s.background.Go(func() { s.inspect.Run(s.quit) })
	}
	s.noteAudit("start")
	s.log.Info("ready to serve client requests")
	return nil
}

// Stop ends the member: it hands leadership over, then it ends the calls of its clients and its
// part in the cluster. All acknowledged writes are on disk when it returns. A second call waits for
// the first and returns the same error.
func (s *Server) Stop() error { return s.closers.close() }

// Addrs are the addresses that clients are served on.
func (s *Server) Addrs() []net.Addr { return s.serving.addrs() }

// URL is the first of the addresses that clients are served on.
func (s *Server) URL() string { return s.serving.listeners.clients[0].URL() }

// OwnCertificate is the file of the certificate that the member has made itself for its clients, ""
// if there is none.
func (s *Server) OwnCertificate() string {
	if s.tls.clients == nil || !config.SelfSigns(&s.cfg.ClientTLS) {
		return ""
	}
	return s.tls.clients.Cert()
}

// awaitDeparture stops serving when the member is removed from its cluster, has lost data, or
// cannot write its log. Only a start finds out what the log holds then.
func (s *Server) awaitDeparture() {
	select {
	case err := <-s.host.LogFailed():
		s.serving.end(fmt.Errorf("%s: check the disk, and start the member again",
			strings.TrimPrefix(status.Convert(err).Message(), "cairn: ")))
	case <-s.host.Departed():
		s.life.SaveRemoval()
		s.serving.end(lifecycle.WithNextSteps(&s.cfg, s.host.DataLoss()))
	case <-s.quit:
	}
}

// Done returns a channel that is closed when the server stops without a call of Stop. Err then
// returns the reason.
func (s *Server) Done() <-chan struct{} { return s.serving.done }

// Err returns the reason why the server has stopped. It is nil for a member that was removed from
// its cluster.
func (s *Server) Err() error { return s.serving.err }

// DataDir is the directory of the member's data.
func (s *Server) DataDir() string { return s.cfg.DataDir }

// buildMetric is a gauge that is always 1. Its labels say which cairn a member runs.
func buildMetric(b buildinfo.Info) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "cairn_build_info",
		Help: "The version and the commit of cairn that the member runs. The value is always 1.",
		ConstLabels: prometheus.Labels{"version": b.Version, "commit": b.Commit,
			"protocol": fmt.Sprint(wire.CurrentLevel)},
	}, func() float64 { return 1 })
}
