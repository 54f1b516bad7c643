package wire

import (
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

// Frame is one encoded response, as a list of byte slices that no longer change. The gRPC codec
// sends it without copying. Only a watch stream uses its first slice again: see watch.Config.
type Frame struct {
	Bufs [][]byte
	Size int // total length of Bufs, and of the parts from Next
	// Chunks has, for each slice of Bufs that belongs to the pool of chunks, a pointer to it, and
	// nil for the others. The codec gives chunks back with FreeChunk after sending them. Chunks is
	// nil if no slice belongs to the pool.
	Chunks []*[]byte
	// Holder is told how much of the frame has been sent. It is nil if nobody limits the memory of
	// the frame. The owner of a frame that is not sent calls Drop.
	Holder Holder
	// Next encodes the next part behind Bufs, and returns nil after the last one. It is nil if Bufs
	// has the whole response. A frame with Next has a Holder.
	Next func() *Frame
}

// Holder is a reservation of memory for a frame. It shrinks while gRPC sends the frame.
type Holder interface {
	// Sent reports that n more bytes are free again. last is true at the end of the frame.
	Sent(n int, last bool)
}

// Drop releases the frame's reservation. It is called for a frame that will not be sent.
func (f *Frame) Drop() {
	if f.Holder != nil {
		f.Holder.Sent(f.Size, true)
	}
}

// AppendTo copies the frame to the end of b, and frees its memory.
func (f *Frame) AppendTo(b []byte) []byte {
	for i, part := range f.Bufs {
		b = append(b, part...)
		if i < len(f.Chunks) && f.Chunks[i] != nil {
			FreeChunk(f.Chunks[i])
		}
	}
	if f.Next != nil {
		for part := f.Next(); part != nil; part = f.Next() {
			b = part.AppendTo(b)
		}
	}
	f.Drop()
	return b
}

var chunks = sync.Pool{New: func() any {
	b := make([]byte, 0, chunk)
	return &b
}}

// FreeChunk gives a chunk back to the pool.
func FreeChunk(b *[]byte) {
	*b = (*b)[:0]
	chunks.Put(b)
}

// Add appends b by reference.
func (f *Frame) Add(b []byte) {
	if len(b) > 0 {
		f.Bufs = append(f.Bufs, b)
		f.Size += len(b)
	}
}

// Header is etcdserverpb.ResponseHeader.
type Header struct {
	ClusterID uint64
	MemberID  uint64
	Revision  int64
	Term      uint64
}

// AppendHeader appends h as field num.
func AppendHeader(b []byte, num protowire.Number, h Header) []byte {
	b = protowire.AppendTag(b, num, protowire.BytesType)
	n := SizeUint(1, h.ClusterID) + SizeUint(2, h.MemberID) + SizeUint(3, uint64(h.Revision)) +
		SizeUint(4, h.Term)
	b = protowire.AppendVarint(b, uint64(n))
	b = AppendUint(b, 1, h.ClusterID)
	b = AppendUint(b, 2, h.MemberID)
	b = AppendUint(b, 3, uint64(h.Revision))
	return AppendUint(b, 4, h.Term)
}

// Builder encodes a frame. It copies small records into one buffer and refers to large ones.
type Builder struct {
	f     Frame
	buf   []byte
	chunk *[]byte   // the pooled chunk that buf belongs to, or nil
	first [1][]byte // memory for f.Bufs: most frames have one part
}

const (
	// Records of at least ByReference bytes are not copied into the frame.
	ByReference = 16 << 10
	chunk       = 64 << 10
	// Buffers of at least fromPool bytes come from the pool.
	fromPool = 8 << 10
)

// NewBuilder starts a frame of about size bytes.
func NewBuilder(size int) *Builder {
	b := &Builder{}
	b.f.Bufs = b.first[:0]
	b.open(size)
	return b
}

func (b *Builder) open(size int) {
	b.chunk = nil
	if size >= fromPool {
		b.chunk = chunks.Get().(*[]byte)
		b.buf = *b.chunk
		return
	}
	b.buf = make([]byte, 0, max(size, 64))
}

// Buf returns the buffer, so that the caller can append small fields. The caller gives it back with
// SetBuf.
func (b *Builder) Buf() []byte { return b.buf }

// SetBuf replaces the buffer after the caller has appended to it.
func (b *Builder) SetBuf(buf []byte) { b.buf = buf }

// Grow makes space for n more bytes in the buffer. left estimates how many bytes will follow in
// all.
func (b *Builder) Grow(n, left int) {
	if cap(b.buf)-len(b.buf) < n {
		b.flush(max(n, left))
	}
}

// Uint appends a varint field unless it is zero.
func (b *Builder) Uint(num protowire.Number, v uint64) { b.buf = AppendUint(b.buf, num, v) }

const maxTagAndLength = 16

// Record appends a record as field num. left estimates how many bytes will follow, including this
// record.
func (b *Builder) Record(num protowire.Number, kv KV, left int) {
	if len(kv) < ByReference {
		b.Grow(maxTagAndLength+len(kv), left+maxTagAndLength)
	} else {
		b.Grow(maxTagAndLength, 0)
	}
	b.buf = protowire.AppendTag(b.buf, num, protowire.BytesType)
	b.buf = protowire.AppendVarint(b.buf, uint64(len(kv)))
	if len(kv) < ByReference {
		b.buf = append(b.buf, kv...)
		return
	}
	b.flush(0)
	b.f.Add(kv.Bytes())
}

// Message appends the bytes of a message as field num.
func (b *Builder) Message(num protowire.Number, m *Frame) {
	b.buf = protowire.AppendTag(b.buf, num, protowire.BytesType)
	b.buf = protowire.AppendVarint(b.buf, uint64(m.Size))
	for i, x := range m.Bufs {
		if len(x) < ByReference {
			b.buf = append(b.buf, x...)
			if m.Chunks != nil && i < len(m.Chunks) && m.Chunks[i] != nil {
				FreeChunk(m.Chunks[i])
			}
			continue
		}
		b.flush(64)
		b.f.Add(x)
		if m.Chunks != nil && i < len(m.Chunks) && m.Chunks[i] != nil {
			b.f.own(m.Chunks[i])
		}
	}
}

// own marks the last slice of the frame as a chunk of the pool.
func (f *Frame) own(c *[]byte) {
	for len(f.Chunks) < len(f.Bufs) {
		f.Chunks = append(f.Chunks, nil)
	}
	f.Chunks[len(f.Bufs)-1] = c
}

func (b *Builder) close() {
	if len(b.buf) == 0 {
		if b.chunk != nil {
			FreeChunk(b.chunk)
		}
		return
	}
	b.f.Add(b.buf)
	// If append has moved the buffer to new memory, the chunk is no longer part of the frame.
	if b.chunk != nil && cap(b.buf) == cap(*b.chunk) {
		*b.chunk = b.buf
		b.f.own(b.chunk)
	}
}

func (b *Builder) flush(next int) {
	b.close()
	b.open(next)
}

// Frame returns the finished frame. The builder must not be used afterwards.
func (b *Builder) Frame() *Frame {
	b.close()
	b.buf, b.chunk = nil, nil
	return &b.f
}
