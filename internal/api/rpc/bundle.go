package rpc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
)

// Bundle collects short, encoded responses of one stream. SendMsg sends all of them with one lock
// and in shared frames, and empties the bundle. The client sees single responses.
//
// The zero value is an empty bundle, which holds no memory.
type Bundle struct {
	buf   *[]byte // from the pool: the responses with their heads; nil if there is none
	count int
}

// bundleBuffers has the memory for bundles. A stream keeps its bundle while its client does not
// read. So bundles do not use the buffers of the connections, which are much larger.
var bundleBuffers = sync.Pool{New: func() any { return new([]byte) }}

// TakesBundles reports whether the method SendMsg of a stream knows bundles.
func TakesBundles(st grpc.ServerStream) bool { return unwrap(st) != nil }

// Add copies the parts of one response into the bundle. full reports that it is time to send it.
func (b *Bundle) Add(parts [][]byte) (full bool) {
	if b.buf == nil {
		b.buf = bundleBuffers.Get().(*[]byte)
		*b.buf = (*b.buf)[:0]
	}
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	buf := appendMessageHead(*b.buf, size)
	for _, p := range parts {
		buf = append(buf, p...)
	}
	*b.buf = buf
	b.count++
	return len(buf) >= fullBundle
}

// Count returns the number of responses.
func (b *Bundle) Count() int { return b.count }

// Size returns the size of all responses.
func (b *Bundle) Size() int {
	if b.buf == nil {
		return 0
	}
	return len(*b.buf) - b.count*messageHead
}

func appendMessageHead(b []byte, size int) []byte {
	return binary.BigEndian.AppendUint32(append(b, 0), uint32(size))
}

// sendBundle is send for a bundle.
func (s *stream) sendBundle(b *Bundle) error {
	if b.buf == nil {
		return nil
	}
	defer bundleBuffers.Put(b.buf)
	data := *b.buf
	*b = Bundle{}
	if err := s.over(); err != nil {
		return err
	}
	s.writeHeader()
	if s.mustQueue(len(data)) {
		s.enqueue(mem.SliceBuffer(bytes.Clone(data)))
		return nil
	}
	for frame := range slices.Chunk(data, maxFrameBytes) {
		s.beginData(len(frame))
		s.conn.buf = append(s.conn.buf, frame...)
	}
	return nil
}
