package rpc

import (
	"context"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// Deputy calls the handlers of a server with the address and the token of an HTTP request. So its
// sender's permissions and limits apply, and the audit log names that sender.
type Deputy struct {
	Server      *Server
	Request     *http.Request
	MaxResponse int // see Caller
}

// Invoke implements grpc.ClientConnInterface.
func (d Deputy) Invoke(
	ctx context.Context, method string, request, response any, _ ...grpc.CallOption,
) error {
	if token := d.Request.Header.Get("Authorization"); token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", token)
	}
	caller := &Caller{Address: d.Request.RemoteAddr, MaxResponse: d.MaxResponse,
		Interrupt: func() {}}
	defer caller.End()
	return Local{d.Server}.Invoke(WithCaller(ctx, caller), method, request, response)
}

// NewStream implements grpc.ClientConnInterface.
func (Deputy) NewStream(
	context.Context, *grpc.StreamDesc, string, ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "the console opens no stream here")
}
