package client

import (
	"fmt"
	"slices"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/client/internal/eventcodec"
)

// snapshotCodec decodes the messages of one snapshot. Each one has a little more than 32 KiB, so
// gRPC's codec would take a buffer of 1 MiB for it, and clear all of that.
type snapshotCodec struct {
	eventcodec.Codec // encodes the request
	buf              []byte
}

// Unmarshal implements encoding.CodecV2.
func (c *snapshotCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("client: cannot decode %T", v)
	}
	c.buf = slices.Grow(c.buf[:0], data.Len())[:data.Len()]
	data.CopyTo(c.buf)
	return proto.Unmarshal(c.buf, m) // it copies what it keeps
}
