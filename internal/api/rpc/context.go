package rpc

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// callContext is the context of a call. Most handlers never wait for their context. So it gets a
// channel and a timer only when somebody calls Done.
type callContext struct {
	transport grpc.ServerTransportStream
	values    *sharedValues
	deadline  time.Time // zero without one
	canceled  atomic.Bool
	full      atomic.Pointer[fullContext] // nil until it is needed
}

// sharedValues is a context with the peer and the metadata of calls. It never ends.
type sharedValues struct {
	context.Context
	metadata metadata.MD
}

// Metadata is metadata.ValueFromIncomingContext for a name in lower case. It is faster for the
// context that this server gives to an interceptor. The caller must not change the result.
func Metadata(ctx context.Context, name string) []string {
	if c, ok := ctx.(*callContext); ok {
		return c.values.metadata[name]
	}
	return metadata.ValueFromIncomingContext(ctx, name)
}

type fullContext struct {
	context.Context
	cancel context.CancelFunc
}

func (c *callContext) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }

func (c *callContext) Done() <-chan struct{} { return c.complete().Done() }

func (c *callContext) Err() error {
	if !c.canceled.Load() && (c.deadline.IsZero() || time.Until(c.deadline) > 0) {
		return nil
	}
	return c.complete().Err()
}

// streamKey is the key that grpc.ServerTransportStreamFromContext asks for. With it, a call needs
// no second context.
var streamKey = func() any {
	p := &keyProbe{Context: context.Background()}
	grpc.ServerTransportStreamFromContext(p)
	return p.key
}()

// keyProbe notes the key that it is asked for.
type keyProbe struct {
	context.Context
	key any
}

func (p *keyProbe) Value(key any) any {
	p.key = key
	return nil
}

func (c *callContext) Value(key any) any {
	if key == streamKey {
		return c.transport
	}
	if f := c.full.Load(); f != nil {
		return f.Value(key) // package context finds the parent of a new context in this way
	}
	return c.values.Value(key)
}

// complete returns a context of the standard library that ends with the call.
func (c *callContext) complete() *fullContext {
	if c.full.Load() == nil {
		f := &fullContext{}
		if c.deadline.IsZero() {
			f.Context, f.cancel = context.WithCancel(c.values.Context)
		} else {
			f.Context, f.cancel = context.WithDeadline(c.values.Context, c.deadline)
		}
		if !c.full.CompareAndSwap(nil, f) {
			f.cancel()
		}
	}
	f := c.full.Load()
	if c.canceled.Load() && f.Err() == nil {
		f.cancel()
	}
	return f
}

func (c *callContext) cancel() {
	c.canceled.Store(true)
	if f := c.full.Load(); f != nil {
		f.cancel()
	}
}
