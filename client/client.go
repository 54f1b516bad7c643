package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// Client is one logical connection to a cluster. It owns its gRPC channel, its
// watch streams and its keep-alive loop; Close ends them all. The embedded
// interfaces may be replaced by wrappers before use.
type Client struct {
	Cluster
	KV
	Lease
	Watcher
	Auth
	Maintenance
	Limits

	// Username, Password and Token have the values of the Config. Do not change them.
	Username string
	Password string
	Token    string

	cfg     Config
	log     atomic.Pointer[slog.Logger]
	servers *servers // nil without a connection
	tokens  *tokenSource
	writes  *writes
	ctx     context.Context
	cancel  context.CancelFunc
	conn    *grpc.ClientConn
	owned   sync.WaitGroup // autoSync, and the watch over the servers

	ownAttempts bool // the program has set MaxUnaryRetries

	transportErr atomic.Pointer[string]

	mu        sync.RWMutex
	endpoints []string
	secure    bool // whether connections use TLS; SetEndpoints does not change it
	resolver  *manual.Resolver
}

// Option adjusts a client made by NewCtxClient.
type Option func(*Client)

// WithLog gives a client made by NewCtxClient a logger.
func WithLog(lg *slog.Logger) Option { return func(c *Client) { c.log.Store(lg) } }

// New makes a client. It does not wait for a connection, unless user and
// password are configured (their token is fetched, within DialTimeout) or
// RejectOldCluster is set. Errors: ErrNoAvailableEndpoints, ErrMixedEndpoints,
// ErrMutuallyExclusiveCfg, ErrOldCluster, or that of authentication.
func New(cfg Config) (*Client, error) {
	ownAttempts := cfg.MaxUnaryRetries != 0
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	eps, security, err := parseEndpoints(cfg.Endpoints)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(cfg.Context)
	c := &Client{
		Username: cfg.Username, Password: cfg.Password, Token: cfg.Token,
		cfg: cfg, ctx: ctx, cancel: cancel, ownAttempts: ownAttempts,
		tokens:    newTokenSource(cfg.Username, cfg.Password, cfg.Token),
		writes:    newWrites(),
		endpoints: slices.Clone(cfg.Endpoints),
		secure:    security == securitySecure || (security == securityAny && cfg.TLS != nil),
		resolver:  manual.NewBuilderWithScheme("etcd-endpoints"),
	}
	c.log.Store(cfg.Log)
	c.servers = newServers(c)
	c.tokens.fetch = c.authenticate
	c.resolver.InitialState(c.addresses(eps))
	c.conn, err = c.newConn("etcd-endpoints:///"+eps[0].serverName, c.resolver,
		grpc.WithContextDialer(c.servers.dial),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"`+balancerName+`":{}}]}`))
	if err != nil {
		cancel()
		return nil, err
	}
	c.Cluster = NewCluster(c)
	c.KV = NewKV(c)
	c.Lease = NewLease(c)
	c.Watcher = NewWatcher(c)
	c.Auth = NewAuth(c)
	c.Maintenance = NewMaintenance(c)
	c.Limits = NewLimits(c)

	c.owned.Go(func() { c.servers.run(c.ctx) })

	if err := c.connectTimeWork(); err != nil {
		c.Close()
		return nil, err
	}
	if c.tokens.refreshable() {
		c.owned.Go(c.checkTokens)
	}
	if cfg.AutoSyncInterval > 0 {
		c.owned.Go(c.autoSync)
	}
	return c, nil
}

// NewFromURL is New with one endpoint, NewFromURLs with several.
func NewFromURL(url string) (*Client, error)     { return New(Config{Endpoints: []string{url}}) }
func NewFromURLs(urls []string) (*Client, error) { return New(Config{Endpoints: urls}) }

// NewCtxClient makes a client without a connection, for callers who fill in the
// interfaces themselves.
func NewCtxClient(ctx context.Context, opts ...Option) *Client {
	cctx, cancel := context.WithCancel(ctx)
	c := &Client{ctx: cctx, cancel: cancel, tokens: newTokenSource("", "", "")}
	c.log.Store(slog.Default())
	c.cfg.WatchBufferBytes = defaultWatchBufferBytes
	for _, o := range opts {
		o(c)
	}
	return c
}

// connectTimeWork does the network requests of New, within DialTimeout.
func (c *Client) connectTimeWork() error {
	ctx, cancel := bounded(c.ctx, c.cfg.DialTimeout)
	defer cancel()
	if c.tokens.refreshable() {
		if err := c.tokens.refresh(ctx, 0); err != nil {
			return err
		}
	}
	if c.cfg.RejectOldCluster {
		return c.checkVersions(ctx)
	}
	return nil
}

// reconnect limits the pauses between attempts to connect. By default, those of gRPC grow to two
// minutes.
var reconnect = grpc.ConnectParams{
	Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2,
		MaxDelay: 3 * time.Second},
	MinConnectTimeout: 5 * time.Second,
}

// newConn makes a gRPC channel to the addresses of r.
func (c *Client) newConn(
	target string, r resolver.Builder, more ...grpc.DialOption,
) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if c.secure {
		tc := c.cfg.TLS
		if tc == nil {
			tc = &tls.Config{MinVersion: tls.VersionTLS12}
		}
		creds = currentTLS{credentials.NewTLS(tc), tc.Clone()}
	}
	opts := []grpc.DialOption{
		grpc.WithResolvers(r),
		grpc.WithTransportCredentials(earlyCredentials{creds}),
		grpc.WithContextDialer(dialEndpoint),
		grpc.WithDisableServiceConfig(),
		grpc.WithConnectParams(reconnect),
		grpc.WithUnaryInterceptor(c.unaryRetry),
		grpc.WithStreamInterceptor(c.streamOpen),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true),
			grpc.MaxCallSendMsgSize(c.cfg.MaxCallSendMsgSize),
			grpc.MaxCallRecvMsgSize(c.cfg.MaxCallRecvMsgSize)),
	}
	if c.cfg.DialKeepAliveTime > 0 {
		opts = append(opts, grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time:                c.cfg.DialKeepAliveTime,
			Timeout:             c.cfg.DialKeepAliveTimeout,
			PermitWithoutStream: c.cfg.PermitWithoutStream,
		}))
	}
	opts = append(opts, more...)
	return grpc.NewClient(target, append(opts, c.cfg.DialOptions...)...)
}

// addresses returns the resolver state for a list of endpoints.
func (c *Client) addresses(eps []endpoint) resolver.State {
	s := resolver.State{Attributes: attributes.New(serversKey{}, c.servers)}
	for _, ep := range eps {
		a := resolver.Address{Addr: ep.dial, ServerName: ep.serverName}
		if len(eps) == 1 {
			a = earlyAddress(a)
		}
		s.Endpoints = append(s.Endpoints, resolver.Endpoint{Addresses: []resolver.Address{a}})
	}
	return s
}

// Close ends every watch and keep-alive of the client and its connection. It
// does not revoke leases. A second Close returns context.Canceled.
func (c *Client) Close() error {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	var errs []error
	if c.Watcher != nil {
		errs = append(errs, c.Watcher.Close())
	}
	if c.Lease != nil {
		errs = append(errs, c.Lease.Close())
	}
	c.owned.Wait()
	if c.conn != nil {
		errs = append(errs, ContextError(c.ctx, c.conn.Close()))
	} else {
		errs = append(errs, c.ctx.Err())
	}
	return errors.Join(errs...)
}

// Ctx is cancelled by Close.
func (c *Client) Ctx() context.Context { return c.ctx }

// ActiveConnection is the shared gRPC channel.
func (c *Client) ActiveConnection() *grpc.ClientConn { return c.conn }

// Endpoints returns a copy of the list in use.
func (c *Client) Endpoints() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Clone(c.endpoints)
}

func (c *Client) endpointCount() int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.endpoints)
}

// SetEndpoints replaces the endpoints, and closes the connections to removed ones. It ignores an
// empty list, because the client could not reach any server with it.
func (c *Client) SetEndpoints(eps ...string) {
	if len(eps) == 0 || c.resolver == nil {
		return
	}
	parsed := make([]endpoint, len(eps))
	for i, s := range eps {
		parsed[i] = parseEndpoint(s)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endpoints = slices.Clone(eps)
	c.resolver.UpdateState(c.addresses(parsed))
	c.servers.keep(parsed)
}

// Sync replaces the endpoints by the client URLs of all voting members that have started. It uses a
// linearizable member list. The URLs may be of use only inside another network, so the client keeps
// its endpoints unless it reaches the cluster at one of the new ones.
func (c *Client) Sync(ctx context.Context) error {
	resp, err := c.MemberList(ctx)
	if err != nil {
		return err
	}
	var eps []string
	for _, m := range resp.Members {
		if m.Name != "" && !m.IsLearner {
			eps = append(eps, m.ClientURLs...)
		}
	}
	if len(eps) == 0 || slices.Equal(eps, c.Endpoints()) {
		return nil
	}
	if !c.anyIn(ctx, resp.Header.GetClusterId(), eps) {
		return fmt.Errorf("%w: %s", ErrNoSync, strings.Join(eps, ", "))
	}
	c.SetEndpoints(eps...)
	return nil
}

// anyIn reports whether a member of the cluster answers at one of the endpoints.
func (c *Client) anyIn(ctx context.Context, cluster uint64, eps []string) bool {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	found := make(chan bool)
	for _, ep := range eps {
		go func() { found <- c.isIn(ctx, cluster, ep) }()
	}
	any := false
	for range eps {
		if <-found {
			any = true
			cancel()
		}
	}
	return any
}

func (c *Client) isIn(ctx context.Context, cluster uint64, ep string) bool {
	conn, err := c.Dial(ep)
	if err != nil {
		return false
	}
	defer conn.Close()
	resp, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{})
	return err == nil && resp.Header.GetClusterId() == cluster
}

func (c *Client) autoSync() {
	failed := false
	for clock.Sleep(c.ctx, c.cfg.AutoSyncInterval) == nil {
		ctx, cancel := context.WithTimeout(c.ctx, autoSyncTimeout)
		err := c.Sync(ctx)
		cancel()
		if err != nil && !failed && c.ctx.Err() == nil {
			c.logger().Warn("auto sync of endpoints fails, so the client keeps them", "error", err)
		}
		failed = err != nil
	}
}

// Dial opens an extra channel to exactly one endpoint, with the client's
// credentials. The caller closes it.
func (c *Client) Dial(ep string) (*grpc.ClientConn, error) {
	parsed := parseEndpoint(ep)
	r := manual.NewBuilderWithScheme("etcd-endpoints")
	r.InitialState(c.addresses([]endpoint{parsed}))
	return c.newConn("etcd-endpoints:///"+parsed.serverName, r)
}

// checkVersions asks every endpoint for its version.
func (c *Client) checkVersions(ctx context.Context) error {
	for _, ep := range c.Endpoints() {
		resp, err := c.Status(ctx, ep)
		if err != nil {
			return err
		}
		var major, minor int
		if _, err := fmt.Sscanf(resp.Version, "%d.%d", &major, &minor); err != nil {
			return fmt.Errorf("etcdclient: endpoint %s reports version %q: %w", ep, resp.Version,
				err)
		}
		if major < 3 || (major == 3 && minor < 6) {
			return ErrOldCluster
		}
	}
	return nil
}

// bounded returns ctx with a timeout of d if d is positive.
func bounded(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, d)
}
