// Package grpcproxy serves the v3 API with the data of another server: it forwards the calls of its
// clients to the members of a cluster. Many clients of the proxy are one client for the cluster:
// they share connections, equal watches, and the stream that renews leases.
//
// The members check users and permissions. The proxy passes on the credentials of each call, and
// never answers one user with data that it has got for another. It stores no keys.
package grpcproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// attempts limits how often a call is sent if members fail. It is a low number, because clients try
// again, too. The refusals of sick members do not count.
const attempts = 3

// watchBytes is the memory for events that wait for a slow client, for each watch. More events stay
// in the cluster.
const watchBytes = 2 << 20

// Config says where calls go, and what the proxy changes in them.
type Config struct {
	// TLS secures the connections to members; nil stands for Go's defaults.
	TLS *tls.Config
	// Dial opens these connections. If it is nil, the operating system does.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// AutoSyncInterval is the time between two updates of the endpoints from the member list. 0
	// turns them off.
	AutoSyncInterval time.Duration
	// KeepaliveTime, KeepaliveTimeout and KeepaliveIdle configure the pings to members. 0 sends
	// none. KeepaliveIdle also sends them on connections without calls.
	KeepaliveTime    time.Duration
	KeepaliveTimeout time.Duration
	KeepaliveIdle    bool
	// MaxSendBytes and MaxRecvBytes limit the messages to and from members.
	MaxSendBytes int
	MaxRecvBytes int

	// Namespace is put before all keys. Clients do not see it.
	Namespace string
	// ReadOnly refuses calls that change something.
	ReadOnly bool
	// Refuse, if set, is the answer to all calls.
	Refuse error
	// Ordered makes reads with the option serializable never go back in time.
	Ordered bool
	// AdvertiseURL is the address that the list of members has instead of those of the members,
	// so that clients stay at the proxy. If it is empty, clients get the list of the cluster.
	AdvertiseURL string
	// ResolverPrefix and ResolverTTL register the proxy below a prefix, with a lease of so many
	// seconds. The list of members then has all registered proxies.
	ResolverPrefix string
	ResolverTTL    int

	Metrics *Metrics
	Logger  *slog.Logger
	// LogCalls logs each call.
	LogCalls bool
	// Server has the limits of the gRPC server.
	Server rpc.Config
}

// Proxy is a gRPC server. SetEndpoints tells it the members. Shutdown ends it.
type Proxy struct {
	*rpc.Server
	cfg       Config
	namespace namespace
	ctx       context.Context
	cancel    context.CancelFunc

	connecting sync.Mutex // held by SetEndpoints
	client     atomic.Pointer[client.Client]
	watches    *watches
	leases     *leases
	registry   *registry // nil without ResolverPrefix
	newest     atomic.Int64
}

// New returns a proxy without endpoints. It refuses calls until SetEndpoints is called.
func New(cfg Config) *Proxy {
	p := &Proxy{cfg: cfg, namespace: namespace(cfg.Namespace)}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.watches = newWatches(p)
	p.leases = &leases{p: p, streams: map[string]*renewals{}}
	cfg.Server.Codec, cfg.Server.Unknown = codec{}, p.serve
	p.Server = rpc.NewServer(cfg.Server)
	return p
}

// SetEndpoints replaces the client URLs of the members.
func (p *Proxy) SetEndpoints(urls ...string) error {
	p.connecting.Lock()
	defer p.connecting.Unlock()
	if c := p.client.Load(); c != nil {
		c.SetEndpoints(urls...)
		return nil
	}
	if p.ctx.Err() != nil || len(urls) == 0 {
		return p.ctx.Err()
	}
	cfg := client.Config{
		Endpoints:            urls,
		AutoSyncInterval:     p.cfg.AutoSyncInterval,
		TLS:                  p.cfg.TLS,
		DialKeepAliveTime:    p.cfg.KeepaliveTime,
		DialKeepAliveTimeout: p.cfg.KeepaliveTimeout,
		PermitWithoutStream:  p.cfg.KeepaliveIdle,
		MaxCallSendMsgSize:   p.cfg.MaxSendBytes,
		MaxCallRecvMsgSize:   p.cfg.MaxRecvBytes,
		MaxUnaryRetries:      attempts,
		WatchBufferBytes:     watchBytes,
		Log:                  p.cfg.Logger,
	}
	if cfg.DialKeepAliveTime == 0 {
		cfg.DialKeepAliveTime = -1
	}
	if p.cfg.Dial != nil {
		cfg.DialOptions = []grpc.DialOption{grpc.WithContextDialer(
			func(ctx context.Context, addr string) (net.Conn, error) {
				return p.cfg.Dial(ctx, "tcp", addr)
			})}
	}
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	if p.cfg.ResolverPrefix != "" {
		p.registry = newRegistry(p, c)
	}
	p.client.Store(c)
	go p.logOutages(c)
	return nil
}

// EndStreams ends the calls that have no limit in time, and refuses new ones.
func (p *Proxy) EndStreams() { p.cancel() }

// Shutdown ends streams, waits for other calls until the context ends, and closes all connections.
func (p *Proxy) Shutdown(ctx context.Context) {
	p.EndStreams()
	defer context.AfterFunc(ctx, p.Stop)()
	p.GracefulStop()
	p.connecting.Lock()
	defer p.connecting.Unlock()
	if p.registry != nil {
		p.registry.wait()
	}
	p.watches.wait()
	if c := p.client.Load(); c != nil {
		_ = c.Close()
	}
}

var (
	errNoMembers = status.Error(codes.Unavailable, "the proxy knows no member of the cluster yet")
	errReadOnly  = status.Error(codes.PermissionDenied,
		"this proxy is read-only: send changes to a member")
	errStopping = status.Error(codes.Unavailable, "the proxy is stopping")
)

// serve handles every call.
func (p *Proxy) serve(_ any, st grpc.ServerStream) error {
	name, _ := grpc.MethodFromServerStream(st)
	done := p.cfg.Metrics.started(name)
	began := time.Now()
	ctx, cancel := context.WithCancel(st.Context())
	defer cancel()
	unlimited := methods.Of(name).Shape.Endless()
	if unlimited {
		defer context.AfterFunc(p.ctx, cancel)()
	}
	err := p.call(ctx, name, st)
	if err != nil && unlimited && p.ctx.Err() != nil {
		err = errStopping
	}
	done(rpc.CodeOf(st.Context(), err))
	if p.cfg.LogCalls {
		p.cfg.Logger.Info("call", "method", name, "code", status.Code(err).String(), "took",
			time.Since(began).String(), "remote", remoteOf(ctx))
	}
	return err
}

func (p *Proxy) call(ctx context.Context, name string, st grpc.ServerStream) error {
	c := p.client.Load()
	if c == nil {
		return errNoMembers
	}
	if p.cfg.Refuse != nil {
		return p.cfg.Refuse
	}
	if p.cfg.ReadOnly && !methods.Of(name).Effect.OnlyReads() {
		return errReadOnly
	}
	access.NoteToken(ctx)
	switch {
	case name == pb.Watch_Watch_FullMethodName:
		access.NoteWatchStream(ctx)
		return p.watches.serve(ctx, st)
	case name == pb.Lease_LeaseKeepAlive_FullMethodName:
		awaitMember(ctx, c.ActiveConnection()) // etcd's client repeats a renewal without a pause
		return p.leases.serve(ctx, st)
	case name == pb.Cluster_MemberList_FullMethodName && p.cfg.AdvertiseURL != "":
		return p.listProxies(st)
	}
	req := new(message)
	if err := st.RecvMsg(req); err != nil {
		return err
	}
	defer req.free()
	if err := p.namespace.toCluster(name, req, p.cfg.MaxSendBytes); err != nil {
		return err
	}
	awaitMember(ctx, c.ActiveConnection())
	if methods.Of(name).Shape.Streams() {
		return p.forwardStream(ctx, c, name, req, st)
	}
	return p.forwardUnary(ctx, c, name, req, st)
}

// isHealthy returns why the cluster does not answer, or nil.
func (p *Proxy) isHealthy(ctx context.Context) error {
	c := p.client.Load()
	if c == nil {
		return errNoMembers
	}
	_, err := c.Get(ctx, "a")
	if errors.Is(err, errPermission) || errors.Is(err, errUserEmpty) {
		return nil // the member has answered
	}
	return err
}
