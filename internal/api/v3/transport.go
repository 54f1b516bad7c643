package v3

import (
	"net"

	"google.golang.org/grpc"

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

// newTransport gives both kinds of server the same interceptor, codec and limits.
func newTransport(cfg *Config, g *interceptor) transport {
	limits := cfg.Connections
	if cfg.Lean && !cfg.Traced {
		lean := rpc.Config{
			Codec:            codec{cfg.Metrics},
			Credentials:      cfg.Credentials,
			Unary:            g.unaryLater,
			Stream:           g.stream,
			MaxMessageBytes:  cfg.MaxRequestBytes + OverheadBytes,
			MaxHeaderBytes:   maxHeaderBytes,
			MaxStreams:       limits.MaxStreams,
			HandshakeTimeout: handshakeTimeout,
			MinPingInterval:  max(0, limits.KeepaliveMinTime),
		}
		if limits.pings() {
			lean.PingAfter, lean.PingTimeout = limits.KeepaliveInterval, limits.KeepaliveTimeout
		}
		return rpc.NewServer(lean)
	}
	opts := append(limits.Options(),
		grpc.ForceServerCodecV2(codec{cfg.Metrics}),
		grpc.Creds(cfg.Credentials),
		grpc.UnaryInterceptor(g.unary),
		grpc.StreamInterceptor(g.stream),
		grpc.MaxRecvMsgSize(cfg.MaxRequestBytes+OverheadBytes),
		grpc.MaxSendMsgSize(maxSendBytes),
		grpc.NumStreamWorkers(streamWorkers),
		grpc.WriteBufferSize(writeBytes),
	)
	return grpc.NewServer(append(opts, cfg.Options...)...)
}
