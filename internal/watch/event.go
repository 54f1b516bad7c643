package watch

import (
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Event is one change with its encoding as an element of WatchResponse.events. The first stream
// that needs the encoding makes it, and all other streams use the same bytes.
type Event struct {
	change    wire.Change
	plain     atomic.Pointer[[]byte]
	withPrior atomic.Pointer[[]byte]
	whole     atomic.Pointer[Event] // with the previous value, if that was evicted
	noted     atomic.Bool           // the keyspace knows that a watcher wants the previous value
}

// copyEvent returns an event that shares no memory with the keyspace.
func copyEvent(c wire.Change) *Event {
	c.KV, c.Prev = wire.KV(strings.Clone(string(c.KV))), wire.KV(strings.Clone(string(c.Prev)))
	return &Event{change: c}
}

// Field numbers of Event and of WatchResponse.
const (
	eventType   = 1
	eventKV     = 2
	eventPrevKV = 3
	respEvents  = 11
)

func (e *Event) encoding(prior bool) []byte {
	p := &e.plain
	if prior && e.change.Prev != "" {
		p = &e.withPrior
	}
	if b := p.Load(); b != nil {
		return *b
	}
	b := encodeEvent(&e.change, prior)
	p.Store(&b)
	return b
}

// encodeEvent encodes a change as a field of a WatchResponse, with tag and length.
func encodeEvent(c *wire.Change, prior bool) []byte {
	kv := c.KV
	deleted := c.Deleted()
	if deleted {
		// The event of a deletion has the key and the revision of the deletion.
		kv = wire.MakeKV(wire.Fields{Key: c.KV.Key(), ModRevision: c.Rev.Main})
	}
	n := fieldsSize(c, len(kv), deleted, prior)
	b := make([]byte, 0, n+6)
	b = protowire.AppendTag(b, respEvents, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(n))
	if deleted {
		b = wire.AppendUint(b, eventType, 1)
	}
	b = wire.AppendString(b, eventKV, string(kv))
	if prior {
		b = wire.AppendString(b, eventPrevKV, string(c.Prev))
	}
	return b
}

// fieldsSize returns the size of the fields of an event whose record has kv bytes.
func fieldsSize(c *wire.Change, kv int, deleted, prior bool) int {
	n := protowire.SizeTag(eventKV) + protowire.SizeBytes(kv)
	if deleted {
		n += 2
	}
	if prior && c.Prev != "" {
		n += protowire.SizeTag(eventPrevKV) + protowire.SizeBytes(len(c.Prev))
	}
	return n
}

// eventSize returns the size of the result of encodeEvent.
func eventSize(c *wire.Change, prior bool) int {
	kv, deleted := len(c.KV), c.Deleted()
	if deleted {
		kv += 1 + protowire.SizeVarint(uint64(c.Rev.Main))
	}
	return protowire.SizeTag(respEvents) + protowire.SizeBytes(fieldsSize(c, kv, deleted, prior))
}
