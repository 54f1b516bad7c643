package rpc

import (
	"context"
	"net"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/cairn-kv/cairn/internal/base/memory"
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

// Call is a call on a connection.
type Call stream

// CallOf returns the call that a context belongs to, or nil for a call of Local.
func CallOf(ctx context.Context) *Call {
	t, _ := grpc.ServerTransportStreamFromContext(ctx).(*transportStream)
	return (*Call)(t)
}

// Owner is a call that holds memory, on a connection or of Local.
type Owner interface {
	// Own releases g at the latest when the call has ended and its handler has returned.
	Own(g *memory.Grant)
	// Abort ends the call with an error, also after its handler has returned. It frees the messages
	// that wait, and does not wait for the client. The status may follow a part of a message.
	Abort(err error)
}

// OwnerOf returns the call that a context belongs to, or nil.
func OwnerOf(ctx context.Context) Owner {
	o, _ := grpc.ServerTransportStreamFromContext(ctx).(Owner)
	return o
}

// grants has the memory of an Owner.
type grants []*memory.Grant

func (l *grants) add(g *memory.Grant) {
	*l = append(slices.DeleteFunc(*l, func(old *memory.Grant) bool { return old.Held() == 0 }), g)
}

func (l *grants) releaseIf(ended bool) {
	if ended {
		for _, g := range *l {
			g.Release()
		}
		*l = nil
	}
}

func (t *transportStream) Own(g *memory.Grant) {
	t.conn.mu.Lock()
	defer t.conn.mu.Unlock()
	t.grants.add(g)
	t.grants.releaseIf(t.closed && t.returned)
}

func (t *transportStream) Abort(err error) {
	s := (*stream)(t)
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
