package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
)

// Refuse resets the stream of a call that has had no effect. gRPC's libraries then repeat the call
// once by themselves, whatever its method is. It does nothing after the first response.
func (c *Call) Refuse() {
	c.conn.unlessEnded(func() {
		if !c.headerSent && c.result == nil {
			c.conn.resetStream((*stream)(c), http2.ErrCodeRefusedStream)
		}
	})
}

// CodeOf returns the code that a metric counts for a call whose handler has returned err. It is
// Canceled if the client has left before: the handler then fails with whatever it was waiting for.
// ctx must be the context that the server has given to the call, or add only values to it.
func CodeOf(ctx context.Context, err error) codes.Code {
	if err != nil && clientHasLeft(ctx) {
		return codes.Canceled
	}
	return statusOf(err).Code()
}

func clientHasLeft(ctx context.Context) bool {
	if ctx.Err() != context.Canceled {
		return false
	}
	// A client also cancels its call at the deadline. Then the server was too slow.
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		return false
	}
	c := CallOf(ctx)
	if c == nil {
		return true
	}
	c.conn.mu.Lock()
	defer c.conn.mu.Unlock()
	return c.result == nil // with a result, the server has ended the call
}
