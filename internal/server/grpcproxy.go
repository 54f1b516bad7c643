package server

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/gateway"
	"github.com/cairn-kv/cairn/internal/api/grpcproxy"
	"github.com/cairn-kv/cairn/internal/api/listener"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
)

// GRPCProxyConfig says to which cluster StartGRPCProxy forwards the v3 API, and what it changes in
// the calls.
type GRPCProxyConfig struct {
	// Endpoints are the client URLs of the members.
	Endpoints []string
	// AutoSyncInterval is the time between two updates of Endpoints from the member list. If 0:
	// never.
	AutoSyncInterval time.Duration
	// KeepaliveTime is the time between two pings to a member. If 0: none.
	KeepaliveTime time.Duration
	// KeepaliveTimeout is how long a member may take to answer a ping.
	KeepaliveTimeout time.Duration
	// PermitWithoutStream also sends pings while there are no calls.
	PermitWithoutStream bool
	// MaxSendBytes is the largest size of a request to a member.
	MaxSendBytes int
	// MaxRecvBytes is the largest size of a response of a member.
	MaxRecvBytes int

	// CertFile is the certificate that the proxy shows to members. It must have no common name
	// (CN): otherwise the members would take all clients for the user with this name.
	CertFile string
	// KeyFile is the private key of CertFile.
	KeyFile string
	// CAFile has the CA certificates for checking the certificates of members.
	CAFile string
	// SkipVerify accepts any certificate of a member.
	SkipVerify bool

	// AdvertiseURL is the address of the proxy in the member list that clients get. If empty:
	// clients get the list of the cluster, and may leave the proxy.
	AdvertiseURL string
	// ResolverPrefix registers the proxy below this prefix. The member list then has all proxies
	// that are registered there.
	ResolverPrefix string
	// ResolverTTL is the time, in seconds, after which a proxy that has ended leaves the list.
	ResolverTTL int
	// Namespace is put before all keys of clients.
	Namespace string
	// SerializableOrdering makes sure that serializable reads never return older data than reads
	// before them.
	SerializableOrdering bool
	// LogCalls logs each call.
	LogCalls bool
}

func (c *GRPCProxyConfig) check() error {
	switch {
	case c.ResolverPrefix != "" && c.ResolverTTL < 1:
		return fmt.Errorf("invalid resolver-ttl %d: --resolver-prefix needs a number of seconds",
			c.ResolverTTL)
	case c.ResolverPrefix == "" && c.ResolverTTL > 0:
		return fmt.Errorf("invalid resolver-prefix %q: --resolver-ttl needs a prefix", "")
	case c.ResolverPrefix != "" && c.AdvertiseURL == "":
		return fmt.Errorf("invalid advertise-client-url %q: --resolver-prefix needs the address of the "+
			"proxy", "")
	case len(c.Endpoints) == 0:
		return errors.New("no endpoints: set --endpoints or --discovery-srv")
	case c.MaxSendBytes <= 0 || c.MaxRecvBytes <= 0:
		return errors.New("--max-send-bytes and --max-recv-bytes must be >0")
	}
	return nil
}

// tls returns the TLS configuration for connections to members, or nil if no option asks for one.
func (c *GRPCProxyConfig) tls() (*tls.Config, error) {
	if c.CertFile+c.KeyFile+c.CAFile == "" && !c.SkipVerify {
		return nil, nil
	}
	cfg, err := tlsfiles.Files{Cert: c.CertFile, Key: c.KeyFile, CA: c.CAFile}.Config()
	if err != nil {
		return nil, err
	}
	cfg.InsecureSkipVerify = c.SkipVerify
	if cn, err := tlsfiles.ClientName(cfg); err != nil {
		return nil, err
	} else if cn != "" {
		return nil, fmt.Errorf("cert has non empty Common Name (%s): %s. All clients of the proxy would "+
			"be the user of this name", cn, c.CertFile)
	}
	return cfg, nil
}

// GRPCProxy is a process that forwards the v3 API to the members of a cluster.
type GRPCProxy struct {
	log     *slog.Logger
	serving *serving
	ls      []*listener.Listener
	closers closers
}

// StartGRPCProxy starts to forward the v3 API. The proxy uses those fields of cfg that say how it
// serves clients: addresses, TLS, limits, logs. It succeeds even if no member is running.
func StartGRPCProxy(cfg config.Config, to GRPCProxyConfig) (*GRPCProxy, error) {
	if err := cmp.Or(cfg.CheckTLS(), cfg.CheckPaths(), to.check()); err != nil {
		return nil, err
	}
	ownLog, err := cfg.OpenOwnLog()
	if err != nil {
		return nil, err
	}
	p := &GRPCProxy{log: cfg.Logger}
	p.closers.pushErr(ownLog.Close)
	p.closers.push(func() { listener.CloseAll(p.ls) })
	if err := p.start(cfg, to); err != nil {
		return nil, p.closers.fail(err)
	}
	return p, nil
}

func (p *GRPCProxy) start(cfg config.Config, to GRPCProxyConfig) error {
	towards, err := to.tls()
	if err != nil {
		return err
	}
	files, err := listener.DivideOpenFiles(0)
	if err != nil {
		return err
	}
	own, err := openTLS(&cfg, p.log, false)
	if err != nil {
		return err
	}
	o := clientOptions(&cfg, own.clients, "h2", protocolHTTP1)
	clients, err := listener.Listen(cfg.ListenClientURLs, o)
	if err != nil {
		return err
	}
	p.ls = clients
	o = clientOptions(&cfg, own.clients, protocolHTTP1)
	metrics, err := listener.Listen(cfg.ListenMetricsURLs, o)
	if err != nil {
		return err
	}
	p.ls = append(p.ls[:len(clients):len(clients)], metrics...)
	files.Connections /= 2 // each may need one to a member
	files.LimitConnections(clients, metrics, nil, p.log)

	registry := prometheus.NewRegistry()
	registry.MustRegister(droppedLines())
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(
		collectors.ProcessCollectorOpts{}))
	forward := newGRPCProxy(&cfg, grpcproxy.Config{
		TLS:              towards,
		AutoSyncInterval: to.AutoSyncInterval,
		KeepaliveTime:    to.KeepaliveTime,
		KeepaliveTimeout: to.KeepaliveTimeout,
		KeepaliveIdle:    to.PermitWithoutStream,
		MaxSendBytes:     to.MaxSendBytes,
		MaxRecvBytes:     to.MaxRecvBytes,
		Namespace:        to.Namespace,
		Ordered:          to.SerializableOrdering,
		AdvertiseURL:     to.AdvertiseURL,
		ResolverPrefix:   to.ResolverPrefix,
		ResolverTTL:      to.ResolverTTL,
		Metrics:          grpcproxy.NewMetrics(registry),
		LogCalls:         to.LogCalls,
	})
	p.closers.push(func() { stopForwarding(forward, p.serving) })
	mux := &access.ProxyMux{}
	forward.Pages(mux, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	if cfg.EnablePprof {
		admin.ProfileRoutes(mux.Handle)
	}
	if err = forward.SetEndpoints(to.Endpoints...); err == nil {
		p.serving, err = serveProxy(&cfg, forward, clients, metrics, mux, registry)
	}
	if err != nil {
		return err
	}
	for _, l := range p.ls {
		p.log.Info("started gRPC proxy", "address", l.URL(), "endpoints", to.Endpoints)
	}
	return nil
}

// newGRPCProxy makes a proxy with the limits of the configuration.
func newGRPCProxy(c *config.Config, to grpcproxy.Config) *grpcproxy.Proxy {
	to.Logger, to.Dial = c.Logger, c.Env().Dial
	to.MaxRecvBytes = cmp.Or(to.MaxRecvBytes, math.MaxInt32)
	to.Server = connections(c).RPC(to.MaxSendBytes + v3.OverheadBytes)
	to.Server.Logger = c.Logger
	to.Server.Memory = memory.Limit(0).NewPools(int64(c.MaxRequestBytes + v3.OverheadBytes))
	return grpcproxy.New(to)
}

// serveProxy serves a proxy and pages.
func serveProxy(c *config.Config, p *grpcproxy.Proxy, clients, metrics []*listener.Listener,
	pages http.Handler, registry prometheus.Registerer) (*serving, error) {
	sites, pools := newSites(c, c.Logger), p.Memory()
	exportPools(registry, &pools.Requests, &pools.Unreserved)
	json, err := gateway.New(p.Server, gateway.Config{MaxMessageBytes: jsonBytes(c.MaxRequestBytes),
		Memory: &pools.Requests, Trusted: sites.Trusted})
	if err != nil {
		return nil, err
	}
	mux := &access.ProxyMux{}
	mux.Handle("/v3/", json)
	mux.Handle("/", pages)
	sv := &serving{rpc: p, log: c.Logger,
		listeners: clientListeners{clients: clients, metrics: metrics}}
	sv.start(&web{clients: sites.Guard(listener.Bodies(pools, mux, gateway.Streams)),
		metrics: sites.Guard(pages), gateway: json})
	return sv, nil
}

// dialing returns the TLS configuration for connections to members. Each connection shows the
// present certificate, and trusts the present CAs.
func dialing(s *tlsfiles.Source) *tls.Config {
	cfg := s.Client()
	cfg.RootCAs, _ = tlsfiles.FollowCAs(func() (*x509.CertPool, error) {
		return s.Client().RootCAs, nil
	})
	cfg.Certificates = nil
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if now := s.Client().Certificates; len(now) > 0 {
			return &now[0], nil
		}
		return &tls.Certificate{}, nil // none
	}
	return cfg
}

// URL is the first of the addresses that clients are served on.
func (p *GRPCProxy) URL() string { return p.ls[0].URL() }

// Done returns a channel that is closed when the proxy stops without a call of Stop. Err then
// returns the reason.
func (p *GRPCProxy) Done() <-chan struct{} { return p.serving.done }

// Err returns the reason why the proxy has stopped.
func (p *GRPCProxy) Err() error { return p.serving.err }

// Stop ends the proxy. A second call has no effect.
func (p *GRPCProxy) Stop() error { return p.closers.close() }
