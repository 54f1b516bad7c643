package v3

import (
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/callstream"
)

// raw is a request that is not decoded.
type raw struct{ b []byte }

// chunkPool frees the chunks of frames that gRPC has sent.
type chunkPool struct{}

func (chunkPool) Get(int) *[]byte { panic("v3: chunks are taken by frame builders") }

func (chunkPool) Put(b *[]byte) { wire.FreeChunk(b) }

// reservedPool frees chunks like chunkPool, and tells the frame's holder how much was sent. The
// frame is finished when its last chunk is freed: only then may other responses have its memory.
type reservedPool struct {
	holder wire.Holder
	left   *atomic.Int64 // number of chunks that were not freed yet
	before int           // bytes of the frame between the last chunk and this one
}

func (reservedPool) Get(int) *[]byte { panic("v3: chunks are taken by frame builders") }

func (p reservedPool) Put(b *[]byte) {
	n := p.before + len(*b)
	wire.FreeChunk(b)
	p.holder.Sent(n, p.left.Add(-1) == 0)
}

// pool returns the pool that frees the chunks of a frame.
func pool(f *wire.Frame) mem.BufferPool {
	if f.Holder == nil {
		return chunkPool{}
	}
	p := reservedPool{holder: f.Holder, left: new(atomic.Int64)}
	for _, c := range f.Chunks {
		if c != nil {
			p.left.Add(1)
		}
	}
	if p.left.Load() == 0 {
		f.Holder.Sent(f.Size, true)
		return chunkPool{}
	}
	return p
}

// buffers hands f.Bufs over to gRPC, which gives the chunks back to a pool.
func buffers(f *wire.Frame, chunks mem.BufferPool) mem.BufferSlice {
	out := make(mem.BufferSlice, len(f.Bufs))
	referenced := 0
	for i, b := range f.Bufs {
		if i < len(f.Chunks) && f.Chunks[i] != nil {
			if p, ok := chunks.(reservedPool); ok {
				p.before, referenced = referenced, 0
				chunks = p
			}
			out[i] = mem.NewBuffer(f.Chunks[i], chunks)
			continue
		}
		out[i] = mem.SliceBuffer(b)
		referenced += len(b)
	}
	return out
}

// frameSource implements rpc.Source for a frame with further parts.
type frameSource struct {
	frame *wire.Frame
	begun bool // Next has returned frame.Bufs
	last  int  // size of the part that Next has returned last
}

func (s *frameSource) Len() int { return s.frame.Size }

func (s *frameSource) Close() { s.frame.Drop() }

func (s *frameSource) Next() mem.BufferSlice {
	part := s.frame
	if s.begun {
		s.frame.Holder.Sent(s.last, false)
		part = s.frame.Next()
	}
	out := buffers(part, chunkPool{})
	s.begun, s.last = true, out.Len()
	return out
}

// maxFields bounds the fields of a message that is decoded: a field of two bytes takes many times
// that in memory. No such message needs more than a dozen fields, except for the URLs of members.
const maxFields = 1000

// fieldsLeft subtracts the fields of a message from left, with those of the messages and lists in
// it. It stops below 0.
func fieldsLeft(b []byte, of protoreflect.MessageDescriptor, left int) int {
	for ; len(b) > 0 && left >= 0; left-- {
		number, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			break // the decoder stops here, too
		}
		if f := of.Fields().ByNumber(number); f != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			if inner, _ := protowire.ConsumeBytes(b[tag:]); f.IsPacked() {
				left -= len(inner)
			} else if f.Message() != nil {
				left = fieldsLeft(inner, f.Message(), left-1) + 1
			}
		}
		b = b[n:]
	}
	return left
}

// codec leaves frames and raw requests as they are. Everything else is protobuf.
type codec struct{ metrics *Metrics }

func (codec) Name() string { return "proto" }

func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	switch m := v.(type) {
	case *wire.Frame:
		c.metrics.bytesOut.Add(float64(m.Size))
		return buffers(m, pool(m)), nil
	case answers:
		c.metrics.bytesOut.Add(float64(len(m.b)))
		return callstream.Message(m.b), nil
	case proto.Message:
		b, err := proto.Marshal(m)
		if err != nil {
			return nil, err
		}
		c.metrics.bytesOut.Add(float64(len(b)))
		return mem.BufferSlice{mem.SliceBuffer(b)}, nil
	}
	return nil, fmt.Errorf("v3: cannot encode %T", v)
}

// Lend implements rpc.Lender.
func (c codec) Lend(v any) []byte {
	f, ok := v.(*wire.Frame)
	if !ok || len(f.Bufs) != 1 || f.Holder != nil || len(f.Chunks) > 0 && f.Chunks[0] != nil {
		return nil
	}
	c.metrics.bytesOut.Add(float64(f.Size))
	return f.Bufs[0]
}

// Open implements rpc.Opener.
func (c codec) Open(v any) rpc.Source {
	f, ok := v.(*wire.Frame)
	if !ok || f.Next == nil {
		return nil
	}
	c.metrics.bytesOut.Add(float64(f.Size))
	return &frameSource{frame: f}
}

// Adopt implements rpc.Adopter.
func (c codec) Adopt(b []byte, v any) error {
	m, ok := v.(*raw)
	if !ok {
		return c.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, v)
	}
	c.metrics.bytesIn.Add(float64(len(b)))
	m.b = b
	return nil
}

func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	c.metrics.bytesIn.Add(float64(data.Len()))
	switch m := v.(type) {
	case *raw:
		m.b = data.Materialize()
		return nil
	case proto.Message:
		buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
		defer buf.Free()
		if buf.Len() > maxFields &&
			fieldsLeft(buf.ReadOnlyData(), m.ProtoReflect().Descriptor(), maxFields) < 0 {
			return fmt.Errorf("v3: a message of this kind has at most %d fields", maxFields)
		}
		return proto.Unmarshal(buf.ReadOnlyData(), m)
	}
	return fmt.Errorf("v3: cannot decode %T", v)
}
