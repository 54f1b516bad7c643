package v3

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// raw is a request that is not decoded.
type raw struct{ b []byte }

// chunkPool frees the chunks of frames that gRPC has sent.
type chunkPool struct{}

func (chunkPool) Get(n int) *[]byte { return new(make([]byte, n)) }

func (chunkPool) Put(b *[]byte) { wire.FreeChunk(b) }

// buffers hands f.Bufs over to the server, which frees the chunks.
func buffers(f *wire.Frame) mem.BufferSlice {
	out := make(mem.BufferSlice, len(f.Bufs))
	for i, b := range f.Bufs {
		if i < len(f.Chunks) && f.Chunks[i] != nil {
			out[i] = mem.NewBuffer(f.Chunks[i], chunkPool{})
		} else {
			out[i] = mem.SliceBuffer(b)
		}
	}
	return out
}

// frameSource implements rpc.Source for a frame with a holder, which learns how much is sent.
type frameSource struct {
	size      int
	holder    wire.Holder
	encoded   mem.BufferSlice    // what Next has not returned yet
	more      func() *wire.Frame // see wire.Frame.Next
	lastBytes int                // of the part that Next has returned last
}

func (s *frameSource) Len() int { return s.size }

func (s *frameSource) Close() {
	s.encoded.Free()
	s.holder.Sent(s.size, true)
}

func (s *frameSource) Next() (part mem.BufferSlice) {
	s.holder.Sent(s.lastBytes, false)
	if len(s.encoded) == 0 {
		s.encoded = buffers(s.more())
	}
	n := 0
	for s.lastBytes = 0; n < len(s.encoded) && s.lastBytes < partBytes; n++ {
		s.lastBytes += s.encoded[n].Len()
	}
	part, s.encoded = s.encoded[:n:n], s.encoded[n:]
	return part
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
		return buffers(m), nil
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
	if !ok || f.Holder == nil {
		return nil
	}
	c.metrics.bytesOut.Add(float64(f.Size))
	return &frameSource{size: f.Size, holder: f.Holder, encoded: buffers(f), more: f.Next}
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
