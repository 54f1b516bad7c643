package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/grpcproxy"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/api/v2proxy"
	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
)

// ErrProxyInstead is the error of Start if the cluster at the discovery URL has all its members
// already. The program may call StartProxy then.
var ErrProxyInstead = bootstrap.ErrFull

// Proxy is a process that forwards the v2 and the v3 API to the members of a cluster.
type Proxy struct {
	cfg     config.Config
	log     *slog.Logger
	others  *peer.Client
	forward *v2proxy.Proxy   // the v2 API
	v3      *grpcproxy.Proxy // the v3 API
	serving *serving         // both
	tls     tlsSources
	ls      []*listener.Listener
	closers closers
}

// StartProxy finds the members, and starts to forward requests to them. It succeeds even if no
// member is running.
func StartProxy(ctx context.Context, cfg config.Config) (*Proxy, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.AuditLog.File != "" {
		return nil, errors.New("--audit-log is for members: a proxy has no audit log")
	}
	ownLog, err := cfg.OpenOwnLog()
	if err != nil {
		return nil, err
	}
	cfg.Warn(cfg.Logger)
	p := &Proxy{cfg: cfg, log: cfg.Logger}
	p.closers.pushErr(ownLog.Close)
	p.closers.push(func() { listener.CloseAll(p.ls) })
	if err := p.start(ctx); err != nil {
		return nil, p.closers.fail(err)
	}
	return p, nil
}

func (p *Proxy) start(ctx context.Context) (err error) {
	if p.tls, err = openTLS(&p.cfg, p.log, true); err != nil {
		return err
	}
	p.others = peer.NewClient(p.tls.peers.Client, nil, bootstrap.AskWithin).Via(p.cfg.Env().Dial)
	p.closers.push(p.others.Close)
	urls := slices.Concat(p.cfg.ListenClientURLs, p.cfg.ListenClientHTTPURLs)
	if p.ls, err = listener.Listen(urls, clientOptions(&p.cfg, p.tls.clients,
		"h2", protocolHTTP1)); err != nil {
		return err
	}
	files, err := listener.DivideOpenFiles(0)
	if err != nil {
		return err
	}
	files.LimitConnections(p.ls, nil, nil, p.log)
	file := p.cfg.Dir().ProxyCluster()
	peers, err := v2proxy.Known(file)
	if err != nil {
		return err
	}
	if len(peers) > 0 {
		p.log.Info("using the peer list of the previous run; ignoring --initial-cluster and discovery options", "file", file, "peer-urls", peers)
	} else if peers, err = bootstrap.FindPeers(ctx, bootstrap.Options{
		InitialCluster: p.cfg.InitialCluster,
		Discovery:      p.cfg.Discovery,
		Logger:         p.log,
	}); err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(droppedLines())
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(
		collectors.ProcessCollectorOpts{}))
	o := p.cfg.Proxy
	towards := p.tls.peers
	if dials(&p.cfg.ClientTLS) {
		towards = p.tls.clients
	}
	tlsConfig := dialing(towards)
	var refuse error
	if cn, err := tlsfiles.ClientName(tlsConfig); err != nil {
		return err
	} else if cn != "" {
		refuse = status.Errorf(codes.PermissionDenied, "cairn: this proxy serves only the v2 API. Its "+
			"certificate has the common name %q, and members would take all clients for this user. "+
			"Give the proxy a certificate without a common name", cn)
		p.log.Warn("the v3 API is refused: the certificate of the proxy has a common name, which "+
			"members would take for the user of all clients", "common-name", cn)
	}
	p.v3 = newGRPCProxy(&p.cfg, grpcproxy.Config{
		TLS:          tlsConfig,
		Refuse:       refuse,
		MaxSendBytes: p.cfg.MaxRequestBytes + v3.OverheadBytes,
		ReadOnly:     o.Mode == config.ProxyReadOnly,
		Metrics:      grpcproxy.NewMetrics(registry),
	})
	p.closers.push(func() {
		if p.forward != nil { // it serves requests until stopForwarding returns
			p.forward.Close()
		}
	})
	p.closers.push(func() { stopForwarding(p.v3, p.serving) })
	p.forward, err = v2proxy.New(ctx, v2proxy.Config{
		Peers: peers, File: file, Ask: p.ask, ReadOnly: o.Mode == config.ProxyReadOnly,
		Own:         append(serverurl.Strings(p.cfg.ListenClientURLs), p.listening()...),
		FailureWait: o.FailureWait, RefreshInterval: o.RefreshInterval,
		TLS: towards.Client, DialTimeout: o.DialTimeout, WriteTimeout: o.WriteTimeout,
		ReadTimeout: o.ReadTimeout, Registry: registry, Logger: p.log, Dial: p.cfg.Env().Dial,
		Changed: func(urls []string) {
			if err := p.v3.SetEndpoints(urls...); err != nil {
				p.log.Warn("failed to use the members for the v3 API", "error", err.Error())
			}
		},
	})
	if err != nil {
		return err
	}
	mux := &access.ProxyMux{}
	mux.Handle("/", p.forward)
	mux.HandleFunc("/v2/config/local/proxy", p.forward.ServeConfig)
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	for _, l := range p.ls {
		p.log.Info("forwarding client requests", "address", l.Addr().String(), "mode", o.Mode)
	}
	p.serving, err = serveProxy(&p.cfg, p.v3, p.ls, nil, mux, registry)
	return err
}

// listening returns the addresses of the listeners as URLs. They have the ports that the system
// chose for port 0.
func (p *Proxy) listening() (out []string) {
	for _, l := range p.ls {
		out = append(out, l.URL())
	}
	return out
}

// ask requests the member list from a peer.
func (p *Proxy) ask(ctx context.Context, url string) (clients, peers []string, err error) {
	_, members, err := p.others.Members(ctx, url)
	for _, m := range members {
		clients, peers = append(clients, m.ClientURLs...), append(peers, m.PeerURLs...)
	}
	return clients, peers, err
}

// Addrs returns the addresses on which the proxy serves clients.
func (p *Proxy) Addrs() (out []net.Addr) {
	for _, l := range p.ls {
		out = append(out, l.Addr())
	}
	return out
}

// URL is the first of the addresses that clients are served on.
func (p *Proxy) URL() string { return p.ls[0].URL() }

// DataDir returns the directory in which the proxy stores its list of peers.
func (p *Proxy) DataDir() string { return p.cfg.DataDir }

// Done returns a channel that is closed when the proxy stops without a call of Stop. Err then
// returns the reason.
func (p *Proxy) Done() <-chan struct{} { return p.serving.done }

// Err returns the reason why the proxy has stopped.
func (p *Proxy) Err() error { return p.serving.err }

// proxyStopWithin is how long running requests may take when the proxy stops. Requests that wait
// for changes end at once.
const proxyStopWithin = time.Second

// Stop ends the proxy. A second call has no effect.
func (p *Proxy) Stop() error { return p.closers.close() }

// stopForwarding closes a proxy of the v3 API. serving is nil if the start has failed before.
func stopForwarding(p *grpcproxy.Proxy, serving *serving) {
	if serving == nil {
		p.Shutdown(context.Background()) // it has no calls
	} else {
		serving.stop(proxyStopWithin)
	}
}
