package v3

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// gatewayCall has the reservations of one call of the gateway. They last until the gateway has
// written their responses as JSON. The mutex of the budget guards it.
type gatewayCall struct {
	written int // responses of a stream
	kept    []keptResponse
	abort   func()
}

type keptResponse struct {
	*reservation
	number int // in its call, from 1
}

func (c *gatewayCall) keep(r *reservation, number int) {
	r.whole = true
	c.kept = append(c.kept, keptResponse{r, number})
}

type step struct{}

// asStep returns a context whose reservations do not last until the end of a call of the gateway.
func asStep(ctx context.Context) context.Context { return context.WithValue(ctx, step{}, true) }

// CallBegan is called by the gateway before each call. abort ends the call even if its client
// reads nothing.
func (s *Server) CallBegan(call string, abort func()) {
	b := s.interceptor.responses
	b.mu.Lock()
	b.gatewayCalls[call] = &gatewayCall{abort: abort}
	b.mu.Unlock()
}

// ResponseWritten is called by the gateway when it has written a response of a stream.
func (s *Server) ResponseWritten(call string) { s.interceptor.responses.written(call, false) }

// CallEnded is called by the gateway when it has sent all responses to a call.
func (s *Server) CallEnded(call string) { s.interceptor.responses.written(call, true) }

func (b *responseBudget) written(call string, all bool) {
	var done []keptResponse
	b.mu.Lock()
	if c := b.gatewayCalls[call]; c != nil {
		for c.written++; len(c.kept) > 0 && (all || c.kept[0].number <= c.written); {
			done, c.kept = append(done, c.kept[0]), c.kept[1:]
		}
	}
	if all {
		delete(b.gatewayCalls, call)
	}
	b.mu.Unlock()
	for _, r := range done {
		r.release()
	}
}

// gatewayStream is a stream to the gateway. Each of its large responses has a reservation.
type gatewayStream struct {
	grpc.ServerStream
	service *service
	call    string
	ctx     context.Context
	end     func() // ends ctx
	sent    int
}

// serveStream runs the handler of a stream.
func (s *service) serveStream(srv any, st grpc.ServerStream, handler grpc.StreamHandler) error {
	call := access.GatewayCall(st.Context())
	if call == "" {
		return handler(srv, st)
	}
	ctx, end := context.WithCancel(st.Context())
	defer end()
	return handler(srv, &gatewayStream{ServerStream: st, service: s, call: call, ctx: ctx,
		end: end})
}

func (s *gatewayStream) Context() context.Context { return s.ctx }

// Unwrap implements rpc.Wrapper.
func (s *gatewayStream) Unwrap() grpc.ServerStream { return s.ServerStream }

func (s *gatewayStream) SendMsg(m any) (err error) {
	b, size, count := s.service.responses, 0, 1
	var holder wire.Holder
	switch m := m.(type) {
	case *rpc.Bundle:
		count = m.Count()
	case *wire.Frame:
		size, holder = m.Size, m.Holder
	case proto.Message:
		size = proto.Size(m)
	}
	if s.sent += count; holder == nil && int64(size) > s.service.cfg.Memory.Page() {
		if holder, err = b.reserveForWatch(s.ctx, int64(size), s.end); err != nil {
			return err
		}
	}
	if r, ok := holder.(*reservation); ok {
		r.beginSending(size)
		b.mu.Lock()
		c := b.gatewayCalls[s.call]
		if c != nil {
			c.keep(r, s.sent)
		}
		b.mu.Unlock()
		if c == nil { // the client has left
			r.release()
		}
	}
	return s.ServerStream.SendMsg(m)
}
