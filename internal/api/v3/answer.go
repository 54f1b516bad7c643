package v3

import (
	"runtime"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// appendHeader appends the header, which is field 1 of every response.
func appendHeader(b *wire.Builder, h wire.Header) { b.SetBuf(wire.AppendHeader(b.Buf(), 1, h)) }

// yieldEvery is the number of records after which a large response lets other goroutines run.
const yieldEvery = 512

// perRecord is the size of the tag and the length of most records.
const perRecord = 1 + 3

// rangeFrame encodes a RangeResponse. The chunks of a stream have no header.
func rangeFrame(h wire.Header, res *mvcc.Result) *wire.Frame {
	left := 64
	for _, kv := range res.KVs {
		left += len(kv) + perRecord
	}
	b := wire.NewBuilder(left)
	if h != (wire.Header{}) {
		appendHeader(b, h)
	}
	appendRange(b, res, left)
	return b.Frame()
}

func appendRange(b *wire.Builder, res *mvcc.Result, left int) {
	for i, kv := range res.KVs {
		if i%yieldEvery == yieldEvery-1 {
			runtime.Gosched()
		}
		appendRecord(b, kv, res.Strip, left)
		left -= len(kv) + perRecord
	}
	if res.More {
		b.Uint(3, 1)
	}
	b.Uint(4, uint64(res.Count))
}

// appendRecord appends one record of a RangeResponse.
func appendRecord(b *wire.Builder, kv wire.KV, strip mvcc.Strip, left int) {
	switch strip {
	case mvcc.StripNothing:
		b.Record(2, kv, left)
	case mvcc.StripValue:
		appendStripped(b, kv, left)
	}
}

func appendStripped(b *wire.Builder, kv wire.KV, left int) {
	n := kv.StrippedSize()
	b.Grow(n+perRecord+2, min(left, n*16))
	buf := protowire.AppendTag(b.Buf(), 2, protowire.BytesType)
	buf = protowire.AppendVarint(buf, uint64(n))
	b.SetBuf(kv.AppendStripped(buf))
}

// wrapRange turns a RangeResponse into a RangeStreamResponse.
func wrapRange(f *wire.Frame) *wire.Frame {
	head := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.BytesType), uint64(f.Size))
	return prefixed(head, f)
}

// prefixed returns the frame with a few bytes in front.
func prefixed(head []byte, f *wire.Frame) *wire.Frame {
	out := &wire.Frame{Bufs: append([][]byte{head}, f.Bufs...), Size: f.Size + len(head),
		Holder: f.Holder, Next: f.Next}
	if f.Chunks != nil {
		out.Chunks = append([]*[]byte{nil}, f.Chunks...)
	}
	return out
}

func putFrame(h wire.Header, prev wire.KV) *wire.Frame {
	b := wire.NewBuilder(64 + len(prev))
	appendHeader(b, h)
	if prev != "" {
		b.Record(2, prev, 0)
	}
	return b.Frame()
}

func deleteFrame(h *wire.Header, deleted int64, prevs []wire.KV) *wire.Frame {
	left := 64
	for _, kv := range prevs {
		left += len(kv) + perRecord
	}
	b := wire.NewBuilder(left)
	appendHeader(b, *h)
	b.Uint(2, uint64(deleted))
	for _, kv := range prevs {
		b.Record(3, kv, left)
		left -= len(kv) + perRecord
	}
	return b.Frame()
}

// Field numbers of ResponseOp.
const (
	opRange  = 1
	opPut    = 2
	opDelete = 3
	opTxn    = 4
)

// txnFrame encodes a TxnResponse.
func txnFrame(h *wire.Header, t *machine.TxnResult) *wire.Frame {
	b := wire.NewBuilder(64 + 32*len(t.Ops))
	appendHeader(b, *h)
	if t.Succeeded {
		b.Uint(2, 1)
	}
	var plain []byte // the encoded response of a put without a previous record
	plainRev := int64(-1)
	for i := range t.Ops {
		if op := &t.Ops[i]; op.Put && op.Prev == "" {
			if op.Rev != plainRev {
				plain, plainRev = appendPlainPut(plain[:0], op.Rev), op.Rev
			}
			b.Grow(len(plain), len(plain)*(len(t.Ops)-i))
			b.SetBuf(append(b.Buf(), plain...))
			continue
		}
		num, body := opFrame(&t.Ops[i])
		head := protowire.AppendVarint(protowire.AppendTag(nil, protowire.Number(num),
			protowire.BytesType), uint64(body.Size))
		b.Message(3, prefixed(head, body))
	}
	return b.Frame()
}

// appendPlainPut appends an element of field 3 of a TxnResponse: the response of a put without a
// previous record.
func appendPlainPut(b []byte, rev int64) []byte {
	h := wire.Header{Revision: rev}
	response := wire.AppendHeader(nil, 1, h)
	op := protowire.AppendBytes(protowire.AppendTag(nil, opPut, protowire.BytesType), response)
	return protowire.AppendBytes(protowire.AppendTag(b, 3, protowire.BytesType), op)
}

// opFrame encodes the response of one operation. Its header has only a revision, and that of a
// nested transaction has nothing.
func opFrame(op *machine.OpResult) (field int, f *wire.Frame) {
	h := wire.Header{Revision: op.Rev}
	switch {
	case op.Range != nil:
		return opRange, rangeFrame(h, op.Range)
	case op.Delete:
		return opDelete, deleteFrame(&h, op.Deleted, op.PrevKVs.Records())
	case op.Txn != nil:
		return opTxn, txnFrame(&wire.Header{}, op.Txn)
	}
	return opPut, putFrame(h, op.Prev)
}
