package v3

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// A call of the shape methods.Parts has one request and one response, which comes in several
// messages. It passes the interceptor as a unary call, so each rule for those holds for it, too.

// partsCall is what the interceptor knows of such a call, beyond what a unary call has.
type partsCall struct {
	sending time.Duration // spent in SendMsg, which waits for the client
	reset   bool          // the call ends with a reset of its stream: see package redirect
}

type partsKey struct{}

func partsIn(ctx context.Context) *partsCall { return ctx.Value(partsKey{}).(*partsCall) }

func hasParts(method string) bool { return methods.Of(method).Shape == methods.Parts }

func (g *interceptor) parts(srv any, st grpc.ServerStream, method string,
	handler grpc.StreamHandler) error {
	request := new(raw)
	if err := st.RecvMsg(request); err != nil {
		return err
	}
	if c := access.ConnectionOf(st.Context()); c != nil {
		c.Busy(1) // a connection without calls may be closed for a new one
		defer c.Busy(-1)
	}

	call, m := new(partsCall), g.cfg.Metrics.method(method)
	ctx := context.WithValue(st.Context(), partsKey{}, call)
	_, err := g.unary(ctx, request, &grpc.UnaryServerInfo{FullMethod: method},
		func(ctx context.Context, _ any) (any, error) {
			if err := g.awaitLogin(ctx); err != nil {
				return nil, err
			}
			counted := &countedStream{ServerStream: st, m: m, ctx: ctx}
			return nil, handler(srv, &partsStream{counted, call, request})
		})
	if transport := rpc.CallOf(ctx); call.reset && transport != nil {
		transport.Refuse()
	}
	return err
}

// partsStream gives a handler the request that the interceptor has received.
type partsStream struct {
	*countedStream
	parts   *partsCall
	request *raw
}

func (s *partsStream) RecvMsg(m any) error {
	*m.(*raw) = *s.request
	return nil
}

func (s *partsStream) SendMsg(m any) error {
	began := time.Now()
	err := s.countedStream.SendMsg(m)
	s.parts.sending += time.Since(began)
	return err
}
