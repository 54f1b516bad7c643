package v3

import (
	"runtime"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// partBytes bounds a part of a long range, unless it has only one record. It fits into one chunk.
const partBytes = 63 << 10

// longRange is a RangeResponse that is encoded while the client reads it.
//
// Each record in its list keeps a whole slab of the database in memory. That costs nothing until
// the database frees these slabs. When it has freed much, longRange copies all remaining records.
// So its reservation is as large as that of a response that is encoded at once.
type longRange struct {
	reserved *reservation
	strip    mvcc.Strip

	mu     sync.Mutex
	copied []*wire.Frame // parts that copyRest has encoded; reserved bounds them
	kvs    []wire.KV     // the records behind them
	end    *wire.Frame   // the fields behind the records; nil after the last part
	timer  *time.Timer   // runs while kvs has records
}

// longRangeFrame is rangeFrame for a frame with further parts. It takes over the list of res, which
// was read at the given moment, and the reservation.
func longRangeFrame(h wire.Header, res *mvcc.Result, reserved *reservation, read mvcc.Moment,
	newest func() mvcc.View) *wire.Frame {
	l := &longRange{reserved: reserved, strip: res.Strip, kvs: res.KVs,
		end: rangeFrame(wire.Header{}, &mvcc.Result{More: res.More, Count: res.Count})}
	f := rangeFrame(h, &mvcc.Result{})
	f.Next, f.Holder = l.next, l
	f.Size += l.end.Size
	for _, kv := range l.kvs {
		f.Size += l.fieldSize(kv)
	}
	reserved.beginSending(f.Size + slotBytes*cap(l.kvs)) // the list stays until the end
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer = time.AfterFunc(checkPinsEvery, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if read.Outdated(newest()) {
			l.copyRest()
		} else if len(l.kvs) > 0 {
			l.timer.Reset(checkPinsEvery)
		}
	})
	return f
}

// fieldSize returns the number of bytes that appendRecord adds.
func (l *longRange) fieldSize(kv wire.KV) int {
	n := len(kv)
	if l.strip == mvcc.StripValue {
		n = kv.StrippedSize()
	}
	return 1 + protowire.SizeBytes(n)
}

// next implements wire.Frame.Next.
func (l *longRange) next() (part *wire.Frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(l.copied) > 0:
		part, l.copied[0] = l.copied[0], nil
		l.copied = l.copied[1:]
	case len(l.kvs) > 0:
		part = l.encodePart()
	default:
		part, l.end = l.end, nil
	}
	return part
}

// encodePart moves the first records of the list to a frame.
func (l *longRange) encodePart() *wire.Frame {
	var n, total, copies int
	for ; n < len(l.kvs); n++ {
		size := l.fieldSize(l.kvs[n])
		if total += size; total > partBytes && n > 0 {
			break
		}
		if size < wire.ByReference {
			copies += size
		}
	}
	b := wire.NewBuilder(64 + copies)
	for _, kv := range l.kvs[:n] {
		appendRecord(b, kv, l.strip, 0)
	}
	clear(l.kvs[:n]) // they may have values from the disk
	l.kvs = l.kvs[n:]
	return b.Frame()
}

// copyRest encodes the whole list. It releases l.mu between the parts, so that the connection does
// not wait.
func (l *longRange) copyRest() {
	for len(l.kvs) > 0 {
		l.copied = append(l.copied, l.encodePart())
		l.mu.Unlock()
		runtime.Gosched()
		l.mu.Lock()
	}
	l.kvs = nil
}

// Sent implements wire.Holder.
func (l *longRange) Sent(n int, last bool) {
	if last {
		l.mu.Lock()
		l.copied, l.kvs = nil, nil
		l.timer.Stop()
		l.mu.Unlock()
	}
	l.reserved.Sent(n, last)
}
