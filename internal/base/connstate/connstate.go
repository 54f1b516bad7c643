// Package connstate tells why a gRPC channel has no connection.
package connstate

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"
)

// Reason returns "" unless conn tries in vain to connect, and ctx lasts.
func Reason(ctx context.Context, conn *grpc.ClientConn) (reason string) {
	switch conn.GetState() {
	case connectivity.Connecting:
		reason = "no answer"
	case connectivity.TransientFailure:
		// gRPC tells the reason only to a call. This one fails before it is sent.
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := conn.NewStream(short, &grpc.StreamDesc{}, "/etcdserverpb.Maintenance/Status",
			grpc.WaitForReady(false))
		reason = status.Convert(err).Message()
	}
	if ctx.Err() != nil {
		return ""
	}
	return reason
}
