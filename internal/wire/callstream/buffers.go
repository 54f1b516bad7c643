package callstream

import (
	"sync"

	"google.golang.org/grpc/mem"
)

// NewBuffer returns an empty buffer for a message.
func NewBuffer() []byte { return (*buffers.Get(0))[:0] }

// Message hands a buffer to gRPC. NewBuffer returns the buffer again after gRPC has sent it.
func Message(b []byte) mem.BufferSlice {
	if len(b) == 0 {
		return nil
	}
	return mem.BufferSlice{mem.NewBuffer(&b, &buffers)}
}

var buffers bufferPool

// bufferPool implements mem.BufferPool. It keeps buffers of up to MaxMessage bytes.
type bufferPool struct{ pool sync.Pool }

func (p *bufferPool) Get(n int) *[]byte {
	if b, _ := p.pool.Get().(*[]byte); b != nil && cap(*b) >= n {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, max(n, 4<<10))
	return &b
}

func (p *bufferPool) Put(b *[]byte) {
	if cap(*b) <= MaxMessage {
		p.pool.Put(b)
	}
}
