// Package eventcodec decodes the events of a watch. With protobuf's own decoder, each event takes
// four allocations, and most of the time that a client spends on it.
package eventcodec

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"go.etcd.io/etcd/api/v3/mvccpb"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Codec is the gRPC codec of the stream of a watch.
type Codec struct{}

// Name implements encoding.CodecV2.
func (Codec) Name() string { return "proto" }

// Marshal implements encoding.CodecV2.
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("eventcodec: cannot encode %T", v)
	}
	b, err := proto.Marshal(m)
	return mem.BufferSlice{mem.SliceBuffer(b)}, err
}

// Unmarshal implements encoding.CodecV2.
func (Codec) Unmarshal(data mem.BufferSlice, v any) error {
	if m, ok := v.(*pb.WatchResponse); ok && decodeEvents(m, data) {
		return nil
	}
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("eventcodec: cannot decode %T", v)
	}
	buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buf.Free()
	return proto.Unmarshal(buf.ReadOnlyData(), m)
}

const (
	// The structs of so many events are one allocation. A program that keeps one event keeps all
	// of them. They fill 12 KiB, which is one of the sizes that Go allocates.
	eventBlock = 66
	// The keys and values of events that follow each other are one allocation of about this size.
	textBlock = 16 << 10
	// The list of events begins with room for at most so many.
	maxGuess = 16 << 10
)

// Tags of the fields. All numbers are less than 16, so that a tag has one byte.
const (
	bytesTag  = byte(protowire.BytesType)
	varintTag = byte(protowire.VarintType)

	tagHeader  = 1<<3 | bytesTag
	tagWatchID = 2<<3 | varintTag
	tagEvent   = 11<<3 | bytesTag

	tagEventType = 1<<3 | varintTag
	tagKV        = 2<<3 | bytesTag
	tagPrevKV    = 3<<3 | bytesTag

	tagKey            = 1<<3 | bytesTag
	tagCreateRevision = 2<<3 | varintTag
	tagModRevision    = 3<<3 | varintTag
	tagVersion        = 4<<3 | varintTag
	tagValue          = 5<<3 | bytesTag
	tagLease          = 6<<3 | varintTag
)

// decodeEvents decodes a response with events. It returns false, and leaves m as it is, if the
// response is malformed or has anything else that matters.
func decodeEvents(m *pb.WatchResponse, data mem.BufferSlice) bool {
	var r mem.Reader
	r.Reset(data)
	defer r.Close()
	var d decoder
	for r.Remaining() > 0 {
		n := d.fields(copyBlock(&r), r.Remaining())
		if _, err := r.Discard(n); err != nil || n == 0 {
			return false
		}
	}
	if len(d.events) == 0 {
		return false
	}
	m.Header, m.WatchId, m.Events = d.header, d.id, d.events
	return true
}

// copyBlock returns a copy of the next bytes of r, and does not advance r. If the message is well
// formed, the copy has at least one whole field.
func copyBlock(r *mem.Reader) []byte {
	var room [4][]byte
	peek := func(n uint64) []byte {
		parts, _ := r.Peek(int(min(n, uint64(r.Remaining()))), room[:0]) // r has so many bytes
		// Unlike make, Join does not clear the memory first.
		return bytes.Join(parts, nil)
	}
	if r.Remaining() <= textBlock {
		return peek(textBlock)
	}
	tag, length, start := field(peek(1+binary.MaxVarintLen64), 0)
	if tag != tagEvent {
		return peek(textBlock)
	}
	// The event at which a block ends is copied twice. That does not happen to events of one size.
	size := uint64(start) + length
	return peek(max(1, textBlock/size) * size)
}

// field reads the tag at b[i] and the number behind it, which is a value or a length. It returns
// the tag 0 if b ends too early, or if the number is negative. The compiler inlines it.
func field(b []byte, i int) (tag byte, v uint64, next int) {
	tag = b[i]
	for shift := uint(0); shift < 63 && i+1 < len(b); shift += 7 {
		i++
		v |= uint64(b[i]&0x7f) << shift
		if b[i] < 0x80 {
			return tag, v, i + 1
		}
	}
	return 0, 0, i
}

// decoder collects the fields of one response.
type decoder struct {
	header *pb.ResponseHeader
	id     int64
	events []*mvccpb.Event
	unused []eventAndKV
}

type eventAndKV struct {
	event mvccpb.Event
	kv    mvccpb.KeyValue
}

// fields decodes the whole fields in b, and returns their length. It returns 0 if one is malformed
// or unknown. Keys and values are parts of b. left counts the bytes from b[0] to the message's end.
func (d *decoder) fields(b []byte, left int) (done int) {
	for done < len(b) {
		tag, v, i := field(b, done)
		if tag == tagWatchID {
			d.id, done = int64(v), i
			continue
		}
		if tag == 0 || v > uint64(len(b)-i) {
			break // the next block begins with this field
		}
		end := i + int(v)
		switch {
		case tag == tagEvent:
			if len(d.unused) == 0 {
				d.allocate((left - done) / (end - done))
			}
			e := &d.unused[0]
			if !e.decode(b[i:end]) {
				return 0
			}
			d.unused = d.unused[1:]
			d.events = append(d.events, &e.event)
		case tag == tagHeader && d.header == nil:
			d.header = &pb.ResponseHeader{}
			if proto.Unmarshal(b[i:end], d.header) != nil {
				return 0
			}
		default:
			return 0
		}
		done = end
	}
	return done
}

// allocate makes room for more events. guess is how many will come, at least 1.
func (d *decoder) allocate(guess int) {
	if d.events == nil {
		d.events = make([]*mvccpb.Event, 0, min(guess, maxGuess))
	}
	d.unused = make([]eventAndKV, min(guess, eventBlock))
}

func (e *eventAndKV) decode(b []byte) bool {
	for at := 0; at < len(b); {
		tag, v, i := field(b, at)
		kv := &e.kv
		switch {
		case tag == tagEventType:
			e.event.Type, at = mvccpb.Event_EventType(v), i
			continue
		case v > uint64(len(b)-i):
			return false
		case tag == tagKV && e.event.Kv == nil:
			e.event.Kv = kv
		case tag == tagPrevKV && e.event.PrevKv == nil:
			kv = &mvccpb.KeyValue{}
			e.event.PrevKv = kv
		default:
			return false
		}
		at = i + int(v)
		if !decodeKeyValue(kv, b[i:at]) {
			return false
		}
	}
	return true
}

func decodeKeyValue(kv *mvccpb.KeyValue, b []byte) bool {
	for at := 0; at < len(b); {
		tag, v, i := field(b, at)
		at = i
		switch tag {
		case tagKey, tagValue:
			if v > uint64(len(b)-i) {
				return false
			}
			at += int(v)
			// A program that appends to a key must not change what is behind it.
			if text := b[i:at:at]; tag == tagKey {
				kv.Key = text
			} else {
				kv.Value = text
			}
		case tagCreateRevision:
			kv.CreateRevision = int64(v)
		case tagModRevision:
			kv.ModRevision = int64(v)
		case tagVersion:
			kv.Version = int64(v)
		case tagLease:
			kv.Lease = int64(v)
		default:
			return false
		}
	}
	return true
}
