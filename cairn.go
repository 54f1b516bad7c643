// Package cairn runs a member of a cairn cluster inside a Go program. To its clients, the member is
// an etcd.
//
// Take [DefaultConfig], change the fields that differ, and call [Start]. Connect to [Server.URL]
// with package client, or with any client of etcd. [Server.Stop] ends the member.
//
// [config.Config] lists the fields of [Config]. On the command line:
//
//	go doc github.com/cairn-kv/cairn/internal/config.Config
//
// For tests, package cairntest starts a member in one line. examples/embed is a whole program.
//
// # In a cluster
//
// Give each member a fixed peer port. Start returns only when a majority of the members runs, so
// start them at the same time. Its context limits only the start: always call Stop. Each member has
// its own Prometheus registry, which it serves at /metrics.
//
// # What only the program cairn does
//
// Start does not set up your process. Without these settings, speed and memory can differ from the
// published figures:
//
//   - Start reads no flags, variables or configuration file, handles no signals, and does not
//     notify systemd.
//   - Set MemoryLimit. The default assumes that the member may use all memory of its container.
//   - If the background work of the member delays requests, set GOMAXPROCS to the number of
//     processors plus one. With many cores and little memory, lower it to at most one for each
//     32 MiB of MemoryLimit.
//   - The program tunes the garbage collector, and returns idle memory. Set GOGC and GOMEMLIMIT.
//   - The program silences the log of grpc-go. Call grpclog.SetLoggerV2.
package cairn

import (
	"context"
	"net"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/server"
)

// Version is the etcd version whose behaviour the server shows.
const Version = server.Version

// Server is a running member.
type Server struct{ inner *server.Server }

// Start opens or creates the data directory, and starts the member. It returns when clients are
// served, or with the reason why they cannot be.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	inner, err := server.Start(ctx, config.Config(cfg))
	if err != nil {
		return nil, err
	}
	return &Server{inner}, nil
}

// Stop ends the member: it hands leadership over, then it ends the calls of its clients and its
// part in the cluster. All acknowledged writes are on disk when it returns. A second call waits for
// the first and returns the same error.
func (s *Server) Stop() error { return s.inner.Stop() }

// Addrs are the addresses that clients are served on.
func (s *Server) Addrs() []net.Addr { return s.inner.Addrs() }

// URL is the first of the addresses that clients are served on.
func (s *Server) URL() string { return s.inner.URL() }

// OwnCertificate is the file of the certificate that the member has made itself for its clients, ""
// if there is none.
func (s *Server) OwnCertificate() string { return s.inner.OwnCertificate() }

// Done returns a channel that is closed when the server stops without a call of Stop. Err then
// returns the reason.
func (s *Server) Done() <-chan struct{} { return s.inner.Done() }

// Err returns the reason why the server has stopped. It is nil for a member that was removed from
// its cluster.
func (s *Server) Err() error { return s.inner.Err() }

// DataDir is the directory of the member's data.
func (s *Server) DataDir() string { return s.inner.DataDir() }

// ConsoleURL is the address of the web console, "" if there is none.
func (s *Server) ConsoleURL() string { return s.inner.ConsoleURL() }

// Heal replaces this member's data by that of another member.
func (s *Server) Heal(ctx context.Context) error { return s.inner.Heal(ctx) }

// PeerAddrs returns the addresses on which the member serves other members.
func (s *Server) PeerAddrs() []net.Addr { return s.inner.PeerAddrs() }

// ErrProxyInstead is the error of Start if the cluster at the discovery URL has all its members
// already. The program may call StartProxy then.
var ErrProxyInstead = server.ErrProxyInstead

// Proxy is a process that forwards the v2 and the v3 API to the members of a cluster.
type Proxy struct{ inner *server.Proxy }

// StartProxy finds the members, and starts to forward requests to them. It succeeds even if no
// member is running.
func StartProxy(ctx context.Context, cfg Config) (*Proxy, error) {
	inner, err := server.StartProxy(ctx, config.Config(cfg))
	if err != nil {
		return nil, err
	}
	return &Proxy{inner}, nil
}

// Addrs returns the addresses on which the proxy serves clients.
func (p *Proxy) Addrs() []net.Addr { return p.inner.Addrs() }

// URL is the first of the addresses that clients are served on.
func (p *Proxy) URL() string { return p.inner.URL() }

// DataDir returns the directory in which the proxy stores its list of peers.
func (p *Proxy) DataDir() string { return p.inner.DataDir() }

// Done returns a channel that is closed when the proxy stops without a call of Stop. Err then
// returns the reason.
func (p *Proxy) Done() <-chan struct{} { return p.inner.Done() }

// Err returns the reason why the proxy has stopped.
func (p *Proxy) Err() error { return p.inner.Err() }

// Stop ends the proxy. A second call has no effect.
func (p *Proxy) Stop() error { return p.inner.Stop() }

// GRPCProxy is a process that forwards the v3 API to the members of a cluster.
type GRPCProxy struct{ inner *server.GRPCProxy }

// StartGRPCProxy starts to forward the v3 API. The proxy uses those fields of cfg that say how it
// serves clients: addresses, TLS, limits, logs. It succeeds even if no member is running.
func StartGRPCProxy(cfg Config, to GRPCProxyConfig) (*GRPCProxy, error) {
	inner, err := server.StartGRPCProxy(config.Config(cfg), to)
	if err != nil {
		return nil, err
	}
	return &GRPCProxy{inner}, nil
}

// URL is the first of the addresses that clients are served on.
func (p *GRPCProxy) URL() string { return p.inner.URL() }

// Done returns a channel that is closed when the proxy stops without a call of Stop. Err then
// returns the reason.
func (p *GRPCProxy) Done() <-chan struct{} { return p.inner.Done() }

// Err returns the reason why the proxy has stopped.
func (p *GRPCProxy) Err() error { return p.inner.Err() }

// Stop ends the proxy. A second call has no effect.
func (p *GRPCProxy) Stop() error { return p.inner.Stop() }
