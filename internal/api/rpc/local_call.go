package rpc

import (
	"cmp"
	"context"
	"io"
	"sync"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/crash"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

// localCall is the side of the server in a call of Local. It implements grpc.ServerStream.
type localCall struct {
	server *Server
	method *method
	caller *Caller
	ctx    callContext
	unlink func() bool // from the context of the caller
	source Source      // of the response that the caller has; it belongs to the caller

	// The channels are nil if the handler runs in the goroutine of the caller.
	requests   chan []byte
	responses  chan encoded
	responding chan struct{} // closed before the first response
	first      sync.Once

	mu     sync.Mutex
	result *status.Status // nil until the call has ended
	users  int            // the caller and the handler, until they leave
	grants grants
}

// finish ends the call, and returns the first error that has ended it.
func (c *localCall) finish(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.result == nil {
		if err != nil {
			err = cmp.Or(c.ctx.Err(), err)
		}
		c.result = statusOf(err)
		c.ctx.cancel()
	}
	return c.result.Err()
}

func (c *localCall) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
	c.grants.releaseIf(c.users == 0)
}

func (c *localCall) runUnary(decode func(any) error) (any, error) {
	response, err := c.method.unary(c.method.service, &c.ctx, decode, c.server.cfg.Unary)
	if later, ok := response.(Later); ok {
		ready := make(chan struct{})
		later.Notify(func() { close(ready) })
		<-ready
		return later.Response()
	}
	return response, err
}

// runHere runs a unary handler in the goroutine of the caller.
func (c *localCall) runHere(request []byte, response any) error {
	defer c.server.workers.running.Done()
	defer c.leave()
	defer crash.OnPanic() // as after the panic of any other handler
	m, err := c.runUnary(func(m any) error { return c.decode(request, m) })
	if err != nil {
		return c.finish(err)
	}
	data, err := c.server.encode(m)
	if err != nil {
		return err
	}
	return c.takeResponse(data, response)
}

// start runs the handler in a goroutine, which ends soon after c.ctx.
func (c *localCall) start() {
	c.requests, c.responses = make(chan []byte, 1), make(chan encoded)
	c.responding = make(chan struct{})
	go func() {
		defer c.server.workers.running.Done()
		defer c.leave()
		_ = c.finish(c.run())
	}()
}

func (c *localCall) run() error {
	if c.method.unary == nil {
		return c.server.runStream(c.method, c)
	}
	response, err := c.runUnary(c.RecvMsg)
	if err != nil {
		return err
	}
	return c.SendMsg(response)
}

func (c *localCall) decode(b []byte, m any) error {
	err := c.server.checkSize(int64(len(b)))
	if err == nil {
		err = c.server.decode(b, m)
	}
	if err != nil {
		_ = c.finish(err)
	}
	return err
}

func (c *localCall) RecvMsg(m any) error {
	select {
	case b, ok := <-c.requests:
		if !ok {
			return io.EOF
		}
		return c.decode(b, m)
	case <-c.ctx.Done():
		return statusOf(c.ctx.Err()).Err()
	}
}

func (c *localCall) SendMsg(m any) error {
	data, err := c.server.encode(m)
	if err != nil {
		_ = c.finish(err)
		return err
	}
	c.first.Do(func() { close(c.responding) })
	select {
	case c.responses <- data:
		return nil
	case <-c.ctx.Done():
		data.free()
		return statusOf(c.ctx.Err()).Err()
	}
}

func (c *localCall) Context() context.Context   { return &c.ctx }
func (*localCall) SetHeader(metadata.MD) error  { return nil }
func (*localCall) SendHeader(metadata.MD) error { return nil }
func (*localCall) SetTrailer(metadata.MD)       {}

// localTransport implements grpc.ServerTransportStream and Owner.
type localTransport localCall

func (t *localTransport) Method() string             { return t.method.info.FullMethod }
func (*localTransport) SetHeader(metadata.MD) error  { return nil }
func (*localTransport) SendHeader(metadata.MD) error { return nil }
func (*localTransport) SetTrailer(metadata.MD) error { return nil }

func (t *localTransport) Own(g *memory.Grant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.grants.add(g)
	t.grants.releaseIf(t.users == 0)
}

func (t *localTransport) Abort(err error) {
	_ = (*localCall)(t).finish(err)
	t.caller.Interrupt()
}
