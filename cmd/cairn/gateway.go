package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os/signal"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/api/tcpproxy"
)

// gateway has the options of "cairn gateway start".
type gateway struct {
	listenAddr string
	endpoints  []string
	discovery  discovery
	caFile     string
	retryDelay time.Duration
}

func gatewayCommand() *cobra.Command {
	g := &gateway{}
	start := &cobra.Command{
		Use:   "start",
		Short: "Start the gateway",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return g.run() },
	}
	f := start.Flags()
	f.StringVar(&g.listenAddr, "listen-addr", "127.0.0.1:23790",
		"`address` that clients connect to")
	f.StringSliceVar(&g.endpoints, "endpoints", []string{"127.0.0.1:2379"},
		"client `addresses` of the members, separated by commas")
	g.discovery.flags(f)
	f.StringVar(&g.caFile, "trusted-ca-file", "",
		"`file` with the CA certificates for checking discovered endpoints")
	f.DurationVar(&g.retryDelay, "retry-delay", time.Minute,
		"time between two attempts to reach an endpoint that has failed")
	c := &cobra.Command{
		Use:   "gateway",
		Short: "Forward TCP connections to the members of a cluster",
		Long: `Forwards TCP connections to the members of a cluster. Run a gateway beside programs that
can have only one address of the cluster. Each connection goes to the next member that can
be reached. TLS and users are between the program and the member.

  cairn gateway start --endpoints m1:2379,m2:2379,m3:2379`,
	}
	c.AddCommand(start)
	return c
}

func (g *gateway) run() error {
	cfg := cairn.DefaultConfig()
	log, err := cfg.OpenLog()
	if err != nil {
		return err
	}
	defer log.Close()
	if g.retryDelay <= 0 {
		return fmt.Errorf("--retry-delay must be positive, not %s", g.retryDelay)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	endpoints, err := g.members(ctx, &cfg)
	if err != nil {
		return err
	}
	files, err := listener.DivideOpenFiles(0)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", g.listenAddr)
	if err != nil {
		return fmt.Errorf("--listen-addr: %w", err)
	}
	p := tcpproxy.New(tcpproxy.Config{
		Endpoints:      endpoints,
		RetryDelay:     g.retryDelay,
		MaxConnections: files.Connections / 2, // each has a client and a member
		Logger:         cfg.Logger,
	})
	defer p.Close()
	defer context.AfterFunc(ctx, p.Close)()
	cfg.Logger.Info("ready to proxy client requests", "address", l.Addr().String(), "endpoints",
		endpoints)
	tellSystemd(cfg.Logger, daemon.SdNotifyReady, "forwarding connections on "+l.Addr().String())
	return p.Serve(l)
}

// members returns the endpoints to forward to.
func (g *gateway) members(ctx context.Context, cfg *cairn.Config) ([]tcpproxy.Endpoint, error) {
	var out []tcpproxy.Endpoint
	if g.discovery.domain != "" {
		found, err := g.discovery.find(ctx, g.caFile, cfg.Logger)
		for _, e := range found {
			out = append(out, tcpproxy.Endpoint{Addr: e.Addr, Priority: e.Priority,
				Weight: e.Weight})
		}
		if err != nil {
			return nil, err
		}
	} else {
		for _, e := range g.endpoints {
			if u, err := url.Parse(e); err == nil && u.Host != "" {
				e = u.Host
			}
			if _, _, err := net.SplitHostPort(e); err != nil {
				return nil, fmt.Errorf("--endpoints: %w", err)
			}
			out = append(out, tcpproxy.Endpoint{Addr: e})
		}
	}
	if len(out) == 0 {
		return nil, errors.New("no endpoints: set --endpoints or --discovery-srv")
	}
	for _, e := range out {
		if err := checkLoop(ctx, g.listenAddr, e.Addr); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// checkLoop returns an error if an endpoint is the gateway itself.
func checkLoop(ctx context.Context, listen, endpoint string) error {
	own, ownPort, err := net.SplitHostPort(listen)
	if err != nil {
		return fmt.Errorf("--listen-addr: %w", err)
	}
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil || port != ownPort {
		return err
	}
	ownAddrs, err := addressesOf(ctx, own)
	if err != nil {
		return fmt.Errorf("--listen-addr: %w", err)
	}
	addrs, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return fmt.Errorf("endpoint %s: %w", endpoint, err)
	}
	for _, a := range ownAddrs {
		for _, b := range addrs {
			if a == b {
				return fmt.Errorf("endpoint %s is the address of the gateway itself (--listen-addr %s)",
					endpoint, listen)
			}
		}
	}
	return nil
}

// addressesOf returns the addresses that a server with this host listens on: all of the machine for
// an empty host, and for 0.0.0.0 and ::.
func addressesOf(ctx context.Context, host string) ([]string, error) {
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return net.DefaultResolver.LookupHost(ctx, host)
	}
	all, err := net.InterfaceAddrs()
	out := make([]string, 0, len(all))
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok {
			out = append(out, n.IP.String())
		}
	}
	return out, err
}
