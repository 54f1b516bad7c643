package v3

import (
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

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

func newTransport(cfg *Config, g *interceptor) *rpc.Server {
	c := cfg.Connections.RPC(cfg.MaxRequestBytes + OverheadBytes)
	c.Codec, c.Memory, c.Logger = codec{cfg.Metrics}, cfg.Pools, cfg.Logger
	c.Unary, c.Stream, c.Accepted = g.unaryLater, g.stream, g.redirects.DelayReturn
	c.HasParts = hasParts
	if cfg.Tracer != nil {
		c.Unary = g.unary
		c = c.WithStats(cfg.Tracer)
	}
	return rpc.NewServer(c)
}
