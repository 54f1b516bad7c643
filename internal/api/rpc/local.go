package rpc

import (
	"context"
	"io"
	"net/url"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Local calls the handlers of a server within the process, through the same interceptors and codec.
// It implements grpc.ClientConnInterface for protobuf messages. Responses carry no metadata but
// their content type. Each call needs a context from WithCaller. The caller limits the number of
// calls and the size of their metadata.
type Local struct{ Server *Server }

// Caller is the client of one call of Local. Handlers see it as the address of their peer. They see
// no other value of its context, and so no certificate.
type Caller struct {
	Address string
	// Login is the name and password of a caller without a token. It may be nil.
	Login *url.Userinfo
	// Interrupt is called when the server aborts the call. It must lead to End, even if the client
	// reads nothing.
	Interrupt func()
	// MaxResponse, if set, bounds the bytes of a response, for a caller that keeps it after End.
	MaxResponse int

	call *localCall
}

// Network implements net.Addr.
func (*Caller) Network() string  { return "local" }
func (c *Caller) String() string { return c.Address }

type callerKey struct{}

// WithCaller returns the context for a call of Local. The goroutine that receives the responses
// must call c.End afterwards.
func WithCaller(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// End ends the call. The memory of a response stays reserved until then, or until the caller asks
// for the next one.
func (c *Caller) End() {
	if call := c.call; call != nil {
		c.call = nil
		call.unlink()
		_ = call.finish(context.Canceled)
		call.freeResponse()
		call.leave()
	}
}

var errStopped = status.Error(codes.Unavailable, "the server is stopping")

// begin returns a call whose handler the caller must run.
func (l Local) begin(ctx context.Context, path string) (*localCall, error) {
	s, caller := l.Server, ctx.Value(callerKey{}).(*Caller)
	c := &localCall{server: s, method: s.find(path), caller: caller, users: 2}
	switch {
	case caller.call != nil:
		panic("rpc: a Caller makes one call")
	case ctx.Err() != nil:
		return nil, statusOf(ctx.Err()).Err()
	case c.method == nil:
		return nil, s.unknown(path).Err()
	case !s.unlessStopped(func() { s.workers.running.Add(1) }):
		return nil, errStopped
	}
	caller.call = c
	md, _ := metadata.FromOutgoingContext(ctx)
	values := peer.NewContext(context.Background(), &peer.Peer{Addr: caller})
	c.ctx.transport = (*localTransport)(c)
	c.ctx.values = &sharedValues{metadata.NewIncomingContext(values, md), md}
	c.ctx.deadline, _ = ctx.Deadline()
	c.unlink = context.AfterFunc(ctx, func() {
		if ctx.Err() == context.DeadlineExceeded {
			<-c.ctx.Done() // the handler must see the same error
		}
		_ = c.finish(ctx.Err())
	})
	return c, nil
}

// Invoke implements grpc.ClientConnInterface.
func (l Local) Invoke(ctx context.Context, path string, request, response any,
	opts ...grpc.CallOption) error {
	b, err := marshalRequest(request)
	if err != nil {
		return err
	}
	c, err := l.begin(ctx, path)
	if err != nil {
		return err
	}
	if c.method.unary != nil && c.ctx.deadline.IsZero() {
		err = c.runHere(b, response)
	} else { // the caller does not wait for a late handler
		c.start()
		c.requests <- b
		close(c.requests)
		err = localClient{c}.RecvMsg(response)
	}
	for _, o := range opts {
		if h, ok := o.(grpc.HeaderCallOption); ok && err == nil {
			*h.HeaderAddr = localHeader
		}
	}
	return err
}

// localHeader is never changed.
var localHeader = metadata.Pairs("content-type", contentType)

func marshalRequest(m any) ([]byte, error) {
	b, err := proto.Marshal(m.(proto.Message))
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
	}
	return b, nil
}

// NewStream implements grpc.ClientConnInterface.
func (l Local) NewStream(ctx context.Context, _ *grpc.StreamDesc, path string,
	_ ...grpc.CallOption) (grpc.ClientStream, error) {
	c, err := l.begin(ctx, path)
	if err != nil {
		return nil, err
	}
	c.start()
	return localClient{c}, nil
}

// localClient implements grpc.ClientStream.
type localClient struct{ *localCall }

func (localClient) Trailer() metadata.MD { return nil }

func (c localClient) CloseSend() error {
	close(c.requests)
	return nil
}

func (c localClient) Header() (metadata.MD, error) {
	select {
	case <-c.responding:
		return localHeader, nil
	case <-c.ctx.Done():
		return nil, nil // RecvMsg returns the reason
	}
}

func (c localClient) SendMsg(m any) error {
	b, err := marshalRequest(m)
	if err != nil {
		return c.finish(err)
	}
	if len(c.requests) == 0 { // the only request must not fail, or the caller would miss the status
		c.requests <- b
		return nil
	}
	select {
	case c.requests <- b:
		return nil
	case <-c.ctx.Done():
		return io.EOF
	}
}

func (c localClient) RecvMsg(m any) error {
	c.freeResponse()
	select {
	case response := <-c.responses:
		return c.takeResponse(response, m)
	case <-c.ctx.Done():
	}
	if err := c.finish(c.ctx.Err()); err != nil {
		return err
	}
	return io.EOF
}

// takeResponse decodes a response, and keeps its source open until freeResponse.
func (c *localCall) takeResponse(from encoded, m any) error {
	if limit, size := c.caller.MaxResponse, from.size(); limit > 0 && size > limit {
		from.free()
		return status.Errorf(codes.ResourceExhausted,
			"grpc: received message larger than max (%d vs. %d)", size, limit)
	}
	b := from.lent
	if b == nil {
		b = make([]byte, from.size())
		n := from.parts.CopyTo(b)
		from.parts.Free()
		for n < len(b) {
			part := from.source.Next()
			n += part.CopyTo(b[n:])
			part.Free()
		}
	}
	c.source = from.source
	return undecodable(proto.Unmarshal(b, m.(proto.Message)))
}

func (c *localCall) freeResponse() {
	if c.source != nil {
		c.source.Close()
		c.source = nil
	}
}
