// Package eventcodec decodes the events of a watch. With protobuf's own decoder, each event takes
// four allocations, and most of the time that a client spends on it.
package eventcodec

import (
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
	buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buf.Free()
	if m, ok := v.(*pb.WatchResponse); ok && decodeEvents(m, buf.ReadOnlyData()) {
		return nil
	}
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("eventcodec: cannot decode %T", v)
	}
	return proto.Unmarshal(buf.ReadOnlyData(), m)
}

const (
	// The structs of so many events are one allocation. A program that keeps one event keeps all
	// of them.
	eventBlock = 64
	// The keys and values of events that follow each other are one allocation of about this size.
	textBlock = 16 << 10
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
func decodeEvents(m *pb.WatchResponse, b []byte) bool {
	events := 0
	var header *pb.ResponseHeader
	var id int64
	first := 0 // where the events begin
	for i := 0; i < len(b); {
		tag := b[i]
		i++
		if tag == tagWatchID {
			v, n := protowire.ConsumeVarint(b[i:])
			if n < 0 || events > 0 {
				return false
			}
			id = int64(v)
			i += n
			continue
		}
		v, n := protowire.ConsumeBytes(b[i:])
		if n < 0 {
			return false
		}
		switch {
		case tag == tagEvent:
			if events == 0 {
				first = i - 1
			}
			events++
		case tag == tagHeader && header == nil && events == 0:
			header = &pb.ResponseHeader{}
			if proto.Unmarshal(v, header) != nil {
				return false
			}
		default:
			return false
		}
		i += n
	}
	if events == 0 {
		return false
	}
	d := eventDecoder{list: make([]*mvccpb.Event, 0, events)}
	for b = b[first:]; len(b) > 0; {
		n := 0 // length of the events whose text is one allocation
		for n < len(b) && n < textBlock {
			_, size := protowire.ConsumeBytes(b[n+1:])
			if n > 0 && n+1+size > textBlock {
				break
			}
			n += 1 + size
		}
		if !d.events(append([]byte(nil), b[:n]...)) {
			return false
		}
		b = b[n:]
	}
	m.Header, m.WatchId, m.Events = header, id, d.list
	return true
}

// eventDecoder allocates the events of one response.
type eventDecoder struct {
	list  []*mvccpb.Event
	block []eventAndKV
}

type eventAndKV struct {
	event mvccpb.Event
	kv    mvccpb.KeyValue
}

// events decodes events that follow each other. Their keys and values are parts of b. It returns
// false if an event is malformed or has unknown fields.
func (d *eventDecoder) events(b []byte) bool {
	for len(b) > 0 {
		v, n := protowire.ConsumeBytes(b[1:])
		b = b[1+n:]
		if len(d.block) == 0 {
			d.block = make([]eventAndKV, min(cap(d.list)-len(d.list), eventBlock))
		}
		if !d.block[0].decode(v) {
			return false
		}
		d.list = append(d.list, &d.block[0].event)
		d.block = d.block[1:]
	}
	return true
}

func (e *eventAndKV) decode(b []byte) bool {
	for len(b) > 0 {
		tag := b[0]
		b = b[1:]
		if tag == tagEventType {
			v, n := protowire.ConsumeVarint(b)
			if n < 0 {
				return false
			}
			e.event.Type, b = mvccpb.Event_EventType(v), b[n:]
			continue
		}
		v, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		kv := &e.kv
		switch {
		case tag == tagKV && e.event.Kv == nil:
			e.event.Kv = kv
		case tag == tagPrevKV && e.event.PrevKv == nil:
			kv = &mvccpb.KeyValue{}
			e.event.PrevKv = kv
		default:
			return false
		}
		if !decodeKeyValue(kv, v) {
			return false
		}
	}
	return true
}

func decodeKeyValue(kv *mvccpb.KeyValue, b []byte) bool {
	for len(b) > 0 {
		tag := b[0]
		if tag&7 == bytesTag {
			v, n := protowire.ConsumeBytes(b[1:])
			if n < 0 {
				return false
			}
			b = b[1+n:]
			// A program that appends to a key must not change what is behind it.
			v = v[:len(v):len(v)]
			switch tag {
			case tagKey:
				kv.Key = v
			case tagValue:
				kv.Value = v
			default:
				return false
			}
			continue
		}
		v, n := protowire.ConsumeVarint(b[1:])
		if n < 0 {
			return false
		}
		b = b[1+n:]
		switch tag {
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
