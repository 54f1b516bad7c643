package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os/signal"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn"

	"github.com/cairn-kv/cairn/internal/base/bytesize"
)

// grpcProxy has the options of "cairn grpc-proxy start".
type grpcProxy struct {
	cfg         cairn.Config // how the proxy serves clients
	to          cairn.GRPCProxyConfig
	listenAddr  string
	metricsAddr string
	validity    uint
	discovery   discovery
	leasing     string
	debug       bool
}

func grpcProxyCommand() *cobra.Command {
	g := &grpcProxy{cfg: cairn.DefaultConfig()}
	start := &cobra.Command{
		Use:   "start",
		Short: "Start the gRPC proxy",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return g.run() },
	}
	g.flags(start.Flags())
	c := &cobra.Command{
		Use:   "grpc-proxy",
		Short: "Forward the v3 API to the members of a cluster",
		Long: `Forwards the v3 API to the members of a cluster. Many clients of the proxy are one client for
the cluster: they share connections, equal watches, and the stream that renews leases.

  cairn grpc-proxy start --endpoints http://m1:2379,http://m2:2379,http://m3:2379`,
	}
	c.AddCommand(start)
	return c
}

func (g *grpcProxy) flags(f *pflag.FlagSet) {
	to, cfg := &g.to, &g.cfg
	f.SortFlags = false
	f.StringVar(&g.listenAddr, "listen-addr", "127.0.0.1:23790",
		"`address` that clients connect to")
	f.StringVar(&g.metricsAddr, "metrics-addr", "",
		"`URL` of one more address, which serves only metrics and health checks")
	f.StringVar(&to.AdvertiseURL, "advertise-client-url", "127.0.0.1:23790",
		"`address` of the proxy in the member list that clients get. If empty, they get the list of the cluster")
	f.StringVar(&to.ResolverPrefix, "resolver-prefix", "",
		"`prefix` below which this proxy registers. The member list then has all proxies with the same prefix")
	f.IntVar(&to.ResolverTTL, "resolver-ttl", 0,
		"`seconds` after which a proxy that has ended leaves this list")

	f.StringSliceVar(&to.Endpoints, "endpoints", []string{"127.0.0.1:2379"},
		"client `URLs` of the members, separated by commas")
	f.DurationVar(&to.AutoSyncInterval, "endpoints-auto-sync-interval", 0,
		"time between two updates of the endpoints from the member list. 0 means none")
	g.discovery.flags(f)
	f.StringVar(&to.Namespace, "namespace", "", "`text` that is put before the keys of all clients")
	f.BoolVar(&to.SerializableOrdering, "experimental-serializable-ordering", false,
		"serializable reads never return older data than reads before them; transactions may")
	f.StringVar(&g.leasing, "experimental-leasing-prefix", "", "not supported")

	f.StringVar(&to.CertFile, "cert", "",
		"`file` of the certificate that the proxy shows to members. It must have no common name (CN)")
	f.StringVar(&to.KeyFile, "key", "", "`file` of the private key of --cert")
	f.StringVar(&to.CAFile, "cacert", "", "`file` with the CA certificates for checking members")
	f.BoolVar(&to.SkipVerify, "insecure-skip-tls-verify", false,
		"accept any certificate of a member. Only for tests")

	f.StringVar(&cfg.ClientTLS.CertFile, "cert-file", "",
		"`file` of the certificate that the proxy serves clients with")
	f.StringVar(&cfg.ClientTLS.KeyFile, "key-file", "", "`file` of the private key of --cert-file")
	f.StringVar(&cfg.ClientTLS.TrustedCAFile, "trusted-ca-file", "",
		"`file` with the CA certificates for checking clients. If set, clients must have a certificate")
	f.StringVar(&cfg.ClientTLS.CRLFile, "client-crl-file", "",
		"`file` with revoked certificates of clients")
	f.BoolVar(&cfg.ClientTLS.AutoTLS, "auto-tls", false,
		"serve clients with a self-signed certificate")
	f.UintVar(&g.validity, "self-signed-cert-validity", 1, "`years` that this certificate is valid")
	f.StringSliceVar(&cfg.CipherSuites, "listen-cipher-suites", nil,
		"cipher `suites` of TLS 1.2, separated by commas")
	f.StringVar(&cfg.TLSMinVersion, "tls-min-version", cfg.TLSMinVersion,
		"lowest `version` of TLS: TLS1.2 or TLS1.3")
	f.StringVar(&cfg.TLSMaxVersion, "tls-max-version", cfg.TLSMaxVersion,
		"highest `version` of TLS. If empty, no limit")

	to.MaxSendBytes, to.MaxRecvBytes = cfg.MaxRequestBytes, math.MaxInt32
	f.Var(bytesize.NewFlag(&to.MaxSendBytes), "max-send-bytes",
		"largest `size` of a request to a member, in bytes or such as 4MiB")
	f.Var(bytesize.NewFlag(&to.MaxRecvBytes), "max-recv-bytes",
		"largest `size` of a response of a member, in bytes or such as 64MiB")
	f.Uint32Var(&cfg.MaxConcurrentStreams, "max-concurrent-streams",
		cfg.MaxConcurrentStreams, "largest `number` of concurrent calls on a connection")
	f.DurationVar(&to.KeepaliveTime, "dial-keepalive-time", 0,
		"time between two pings to a member. 0 means none")
	f.DurationVar(&to.KeepaliveTimeout, "dial-keepalive-timeout", cfg.KeepaliveTimeout,
		"time that a member has to answer a ping")
	f.BoolVar(&to.PermitWithoutStream, "permit-without-stream", false,
		"also send pings to members while there are no calls")
	f.DurationVar(&cfg.KeepaliveMinTime, "grpc-keepalive-min-time", cfg.KeepaliveMinTime,
		"shortest time between two pings of a client")
	f.DurationVar(&cfg.KeepaliveInterval, "grpc-keepalive-interval", cfg.KeepaliveInterval,
		"time between two pings to an idle client. 0 means none")
	f.DurationVar(&cfg.KeepaliveTimeout, "grpc-keepalive-timeout", cfg.KeepaliveTimeout,
		"time that a client has to answer a ping. 0 means no pings")

	f.StringVar(&cfg.DataDir, "data-dir", "default.proxy",
		"`directory` for the certificate of --auto-tls")
	f.BoolVar(&cfg.EnablePprof, "enable-pprof", false, "serve profiles under /debug/pprof")
	f.BoolVar(&g.debug, "debug", false, "log more")
	f.BoolVar(&to.LogCalls, "experimental-enable-grpc-logging", false, "log each call")
}

func (g *grpcProxy) run() error {
	cfg := &g.cfg
	if g.leasing != "" {
		return errors.New("--experimental-leasing-prefix is not supported: cairn's proxy has no cache of keys. " +
			"Start it without this flag, and end all other proxies that use the prefix")
	}
	if err := g.addresses(); err != nil {
		return err
	}
	cfg.SelfSignedCertValidity = int(min(g.validity, math.MaxInt32))
	cfg.MaxRequestBytes = g.to.MaxSendBytes
	if g.debug {
		cfg.LogLevel = "debug"
	}
	log, err := cfg.OpenLog()
	if err != nil {
		return err
	}
	defer log.Close()
	adoptLibraryLogs(cfg)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if g.discovery.domain != "" {
		if err := g.discover(ctx); err != nil {
			return err
		}
	}
	p, err := cairn.StartGRPCProxy(*cfg, g.to)
	if err != nil {
		return err
	}
	tellSystemd(cfg.Logger, daemon.SdNotifyReady, "serving clients on "+p.URL())
	select {
	case <-ctx.Done():
	case <-p.Done():
		err = p.Err()
	}
	tellSystemd(cfg.Logger, daemon.SdNotifyStopping, "stopping")
	return errors.Join(err, p.Stop())
}

// addresses turns the addresses to listen on into URLs.
func (g *grpcProxy) addresses() error {
	u := url.URL{Scheme: "http", Host: g.listenAddr}
	if tls := g.cfg.ClientTLS; tls.AutoTLS || tls.CertFile+tls.KeyFile+tls.TrustedCAFile != "" {
		u.Scheme = "https"
	}
	g.cfg.ListenClientURLs = []url.URL{u}
	if advertised, err := url.Parse("//" + g.to.AdvertiseURL); err == nil {
		g.cfg.AdvertiseClientURLs = []url.URL{*advertised}
	}
	if g.metricsAddr == "" {
		return nil
	}
	m, err := url.Parse(g.metricsAddr)
	if err != nil || m.Host == "" || m.Scheme != "http" && m.Scheme != "https" {
		return fmt.Errorf("--metrics-addr must be a URL such as http://127.0.0.1:9379, not %q", g.metricsAddr)
	}
	g.cfg.ListenMetricsURLs = []url.URL{{Scheme: m.Scheme, Host: m.Host}}
	return nil
}

// discover replaces the endpoints by those in the DNS. Those without TLS are used only if there
// are no others, because a client uses either TLS or plain text.
func (g *grpcProxy) discover(ctx context.Context) error {
	found, err := g.discovery.find(ctx, g.to.CAFile, g.cfg.Logger)
	if err != nil {
		return err
	}
	g.to.Endpoints = nil
	for _, e := range found { // those with TLS come first
		if e.Secure == found[0].Secure {
			g.to.Endpoints = append(g.to.Endpoints, e.URL())
		}
	}
	return nil
}
