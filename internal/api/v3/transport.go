package v3

import (
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"github.com/cairn-kv/cairn/internal/api/rpc"
)

// transport is a gRPC server: grpc-go's, or that of package rpc.
type transport interface {
	grpc.ServiceRegistrar
	GetServiceInfo() map[string]grpc.ServiceInfo
	Serve(net.Listener) error
	GracefulStop()
	Stop()
}

// RPC returns the limits for a gRPC server.
func (c Connections) RPC(maxMessageBytes int) rpc.Config {
	cfg := rpc.Config{
		MaxMessageBytes:  maxMessageBytes,
		MaxHeaderBytes:   maxHeaderBytes,
		MaxStreams:       c.MaxStreams,
		HandshakeTimeout: handshakeTimeout,
		MinPingInterval:  max(0, c.KeepaliveMinTime),
	}
	if c.pings() {
		cfg.PingAfter, cfg.PingTimeout = c.KeepaliveInterval, c.KeepaliveTimeout
	}
	return cfg
}

// newTransport gives both kinds of server the same interceptor, codec and limits.
func newTransport(cfg *Config, g *interceptor) transport {
	c := cfg.Connections.RPC(cfg.MaxRequestBytes + OverheadBytes)
	c.Codec, c.Credentials = codec{cfg.Metrics}, cfg.Credentials
	c.Unary, c.Stream = g.unary, g.stream
	if cfg.Lean && !cfg.Traced {
		c.Unary = g.unaryLater
		return rpc.NewServer(c)
	}
	opts := append(c.StandardOptions(), grpc.NumStreamWorkers(streamWorkers),
		grpc.WriteBufferSize(writeBytes))
	for _, o := range cfg.Options {
		if h, ok := o.(stats.Handler); ok {
			c = c.WithStats(h)
		}
	}
	return standard{grpc.NewServer(append(opts, cfg.Options...)...), rpc.NewServer(c)}
}

// standard is grpc-go's server. It cannot serve pages, so a server of package rpc takes the
// connections that may ask for some.
type standard struct {
	*grpc.Server
	mixed *rpc.Server
}

func (s standard) RegisterService(d *grpc.ServiceDesc, service any) {
	s.Server.RegisterService(d, service)
	s.mixed.RegisterService(d, service)
}

func (s standard) GracefulStop() {
	var mixed sync.WaitGroup
	mixed.Go(s.mixed.GracefulStop)
	s.Server.GracefulStop()
	mixed.Wait()
}

func (s standard) Stop() {
	s.mixed.Stop()
	s.Server.Stop()
}

// ServeMixed is Serve for connections that may carry other HTTP requests beside gRPC.
func (s *Server) ServeMixed(l net.Listener) error {
	if t, ok := s.transport.(standard); ok {
		return t.mixed.Serve(l)
	}
	return s.Serve(l)
}
