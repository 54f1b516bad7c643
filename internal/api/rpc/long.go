package rpc

import (
	"context"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
)

// Source is a long message that is encoded while the client reads it. The server calls Next and
// Close with the lock of the connection, so they must be quick.
type Source interface {
	// Len returns the size of the whole message.
	Len() int
	// Next returns the next part. The server has freed all earlier parts.
	Next() mem.BufferSlice
	// Close is called once, when the message is sent or dropped.
	Close()
}

// Opener is a codec that encodes some messages in parts.
type Opener interface {
	// Open returns the source of a message, or nil if Marshal is needed.
	Open(message any) Source
}

func (s *stream) closeSource() {
	if s.source != nil {
		s.source.Close()
		s.source = nil
		s.changed.Broadcast()
	}
}

// Call is a call of this server.
type Call stream

// CallOf returns the call that a context belongs to, or nil for a call of another server.
func CallOf(ctx context.Context) *Call {
	t, _ := grpc.ServerTransportStreamFromContext(ctx).(*transportStream)
	return (*Call)(t)
}

// Abort ends the call with an error, also after its handler has returned. It frees the messages
// that wait, and does not wait for the client. The status may follow a part of a message.
func (c *Call) Abort(err error) {
	s := (*stream)(c)
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if !s.closed {
		s.result = statusOf(err)
		s.writeStatus()
		s.conn.callWorker()
	}
}

// limitUnsent keeps long answers in their streams, where short ones can pass them. In the queue of
// the kernel they cannot.
func limitUnsent(socket net.Conn) {
	if c, ok := socket.(interface{ LimitUnsent(bytes int) error }); ok {
		_ = c.LimitUnsent(maxUnsent) // the connection also works without the limit
	}
}
