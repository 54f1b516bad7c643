package rpc

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/cairn-kv/cairn/internal/api/listener"
)

// StandardOptions gives a server of grpc-go the same parts and limits, and the windows that package
// listener needs.
func (c Config) StandardOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(c.Codec),
		grpc.Creds(c.Credentials),
		grpc.UnaryInterceptor(c.Unary),
		grpc.StreamInterceptor(c.Stream),
		grpc.MaxRecvMsgSize(c.MaxMessageBytes),
		grpc.MaxSendMsgSize(maxSendMessage),
		grpc.MaxHeaderListSize(c.MaxHeaderBytes),
		grpc.MaxConcurrentStreams(c.MaxStreams),
		grpc.ConnectionTimeout(c.HandshakeTimeout),
		grpc.KeepaliveEnforcementPolicy(
			keepalive.EnforcementPolicy{MinTime: c.MinPingInterval, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: c.PingAfter, Timeout: c.PingTimeout}),
		grpc.StaticStreamWindowSize(listener.StreamWindow),
		grpc.StaticConnWindowSize(listener.ConnectionWindow),
		LimitGzip(),
	}
}
