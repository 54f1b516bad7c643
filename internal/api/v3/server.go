// Package v3 serves etcd's v3 API over gRPC. It checks the shape of requests, turns writes
// into commands, reads views, and sends responses that refer to the memory of the database.
//
// It never changes state itself, and does not know how commands are replicated: it sees the
// member through the interfaces in backend.go.
package v3

import (
	"context"
	"log/slog"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/stats"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/advertise"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/api/leaseclock"
	"github.com/cairn-kv/cairn/internal/api/redirect"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Config has the limits and the parts of the API.
type Config struct {
	Version         string // version of the server, x.y.z
	MaxRequestBytes int
	MaxTxnOps       int
	QuotaBytes      int64
	Memory          memory.Limit
	Pools           *memory.Pools // nil stands for new ones from Memory
	// Waiting returns what the member waits for before it can serve, and "" if it serves. nil
	// stands for a member that serves.
	Waiting func() string
	// ExpectsUsers is set if the member turns authentication on before Waiting returns "".
	ExpectsUsers     bool
	Health           Health
	ProgressInterval time.Duration
	ElectionTimeout  time.Duration
	// SlowRequest is how long a unary call may take before the log has a warning. 0 stands for 300
	// ms.
	SlowRequest time.Duration

	Users          *access.Users
	Samples        *access.Samples  // nil keeps none
	Latencies      latency.Set      // of reads and writes
	Owners         *access.Owners   // of leases; nil keeps none
	LeaseClock     leaseclock.Clock // nil outside of the tests of users
	Advertised     *advertise.URLs  // nil gives all callers the stored URLs
	ClientCertAuth bool             // a verified certificate names a user

	Connections Connections

	Logger  *slog.Logger
	Metrics *Metrics
	Audit   *audit.Log    // nil without an audit log
	Tracer  stats.Handler // nil if calls are not traced
}

// Connections has the limits of the connections from clients.
type Connections struct {
	MaxStreams        uint32        // per connection
	KeepaliveMinTime  time.Duration // shortest interval between a client's pings
	KeepaliveInterval time.Duration // interval between the server's pings on idle connections
	KeepaliveTimeout  time.Duration // time that a client has to answer a ping
}

// pings reports whether the operator has set the times for the server's pings.
func (c Connections) pings() bool { return c.KeepaliveInterval > 0 && c.KeepaliveTimeout > 0 }

const (
	// A message may be OverheadBytes larger than the largest request.
	OverheadBytes = 512 << 10
	// maxHeaderBytes bounds the headers of a call. Each field counts 32 bytes more than its name
	// and value, because one byte on the wire can make a field.
	maxHeaderBytes = 32 << 10
	// A new connection must finish its handshakes within handshakeTimeout.
	handshakeTimeout = 10 * time.Second
)

// Server is the gRPC server of one member.
type Server struct {
	*rpc.Server
	health      *health.Server
	interceptor *interceptor
	publishing  sync.Mutex     // see publishHealth
	following   sync.WaitGroup // followHealth, followLeader and followTraffic
	quit        chan struct{}  // ends them
}

// New returns a server with all services but the healer's.
func New(b Backend, cfg Config) *Server {
	if cfg.Pools == nil {
		cfg.Pools = cfg.Memory.NewPools(int64(cfg.MaxRequestBytes + OverheadBytes))
	}
	s := &Server{health: health.NewServer(), quit: make(chan struct{})}
	processors := cfg.Memory.Processors(cfg.MaxRequestBytes)
	c := &service{
		Member:      b,
		history:     b,
		cfg:         cfg,
		pinnedViews: &pinnedViews{newest: func() mvcc.View { return b.View().KV }},
		responses:   newResponseBudget(&cfg.Pools.Responses),
		processors:  fair.NewProcessors(processors, b.RequestTimeout()),
		access: &access.GRPC{
			State:        b,
			Users:        cfg.Users,
			Certificates: cfg.ClientCertAuth,
			Audited:      cfg.Audit != nil,
		},
	}
	s.interceptor = &interceptor{service: c, leads: newCalls(), open: newCalls(),
		drawsCalls: make(chan struct{}),
		listings:   make(chan struct{}, cfg.Memory.Listings())}
	s.interceptor.redirects = redirect.NewRedirector(redirectSelf{s.interceptor})
	s.Server = newTransport(&cfg, s.interceptor)
	if cfg.Waiting != nil {
		s.Hold()
	}
	kv, leases, watches := &kvServer{c}, &leaseServer{service: c, Leases: b}, &watchServer{c}
	s.RegisterService(kvDesc(kv), nil)
	s.RegisterService(
		withStream(&pb.Lease_ServiceDesc, "LeaseKeepAlive", manyRequests, leases.keepAlive), leases)
	registerLocks(s, c, b)
	s.RegisterService(withStream(&pb.Watch_ServiceDesc, "Watch", manyRequests, watches.watch), nil)
	s.RegisterService(repeatDesc(kv), nil)
	s.RegisterService(limitsDesc(&limitsServer{c, b}), nil)
	pb.RegisterMaintenanceServer(s, &maintenanceServer{service: c, Maintenance: b})
	pb.RegisterClusterServer(s, &clusterServer{service: c, Membership: b})
	pb.RegisterAuthServer(s, &authServer{service: c})
	grpc_health_v1.RegisterHealthServer(s, s.health)
	s.publishHealth()
	s.following.Go(s.followHealth)
	s.following.Go(func() { s.interceptor.followLeader(s.quit) })
	cfg.Metrics.describe(s, cfg.Latencies)
	return s
}

// Register adds a service of another package. Its calls pass the same checks as all others.
func (s *Server) Register(d *grpc.ServiceDesc, srv any) {
	s.RegisterService(d, srv)
	s.interceptor.cfg.Metrics.describe(s, s.interceptor.cfg.Latencies)
}

// Access finds out who calls, for services that are added.
func (s *Server) Access() *access.GRPC { return s.interceptor.access }

// Processors is the queue of reads, which the v2 API shares.
func (s *Server) Processors() *fair.Processors { return s.interceptor.processors }

// Owners knows who has renewed leases at this member. It is nil if they are not kept.
func (s *Server) Owners() *access.Owners { return s.interceptor.cfg.Owners }

// Allow returns an error if a call exceeds a limit of operations per second, for services that are
// added.
func (s *Server) Allow(ctx context.Context, count func(*access.Cost)) error {
	return s.interceptor.charge(ctx, count)
}

// EndStreams ends the calls that have no limit in time: watches, keep-alives, and calls that wait
// for a lock. Their clients learn that the server stops, and go to another member. Other calls go
// on.
func (s *Server) EndStreams() {
	s.health.Shutdown()
	s.interceptor.open.close(wire.ErrStopped)
}

// Shutdown ends streams, waits for other calls until the context ends, and stops the server.
func (s *Server) Shutdown(ctx context.Context) {
	s.EndStreams()
	s.Server.Shutdown(ctx, func() bool { return s.interceptor.busy.Load() > 0 })
	close(s.quit)
	s.following.Wait()
	s.interceptor.pinnedViews.close()
}

// service has what all services share.
type service struct {
	Member
	history     History
	cfg         Config
	access      *access.GRPC
	pinnedViews *pinnedViews
	responses   *responseBudget
	processors  *fair.Processors
	// unlimited is set for the steps of calls that have been charged as a whole: the steps are
	// not charged again.
	unlimited bool
}

func (c *service) header(rev int64, term uint64) wire.Header {
	return wire.Header{
		ClusterID: uint64(c.ClusterID()),
		MemberID:  uint64(c.MemberID()),
		Revision:  rev,
		Term:      term,
	}
}

// message returns the header for services that answer with messages. rev 0 stands for the present
// revision.
func (c *service) message(rev int64) *pb.ResponseHeader { return message(c.Member, rev) }

func message(b Member, rev int64) *pb.ResponseHeader {
	v := b.View()
	if rev == 0 {
		rev = v.KV.Rev()
	}
	return &pb.ResponseHeader{
		ClusterId: uint64(b.ClusterID()),
		MemberId:  uint64(b.MemberID()),
		Revision:  rev,
		RaftTerm:  v.Term,
	}
}
