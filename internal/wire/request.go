package wire

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// These types are the requests of the key-value service. They are decoded by hand, because nearly
// every log entry and every read contains one. Byte slices share the memory of the encoded request.
// As protobuf requires, unknown fields are skipped, and the last value counts if a field comes
// twice. A message that comes twice is merged: each method merge decodes into what is already
// there, and reports whether the bytes are valid. So the time is linear in the size of a request.

// PutRequest is etcdserverpb.PutRequest.
type PutRequest struct {
	Key         []byte
	Value       []byte
	Lease       int64
	PrevKV      bool
	IgnoreValue bool
	IgnoreLease bool
}

// SortOrder is RangeRequest.sort_order.
type SortOrder int32

// SortTarget is RangeRequest.sort_target.
type SortTarget int32

// Sort orders and targets.
const (
	SortNone    SortOrder = 0
	SortAscend  SortOrder = 1
	SortDescend SortOrder = 2

	SortByKey     SortTarget = 0
	SortByVersion SortTarget = 1
	SortByCreate  SortTarget = 2
	SortByMod     SortTarget = 3
	SortByValue   SortTarget = 4
)

// RangeRequest is etcdserverpb.RangeRequest.
type RangeRequest struct {
	Key          []byte
	End          []byte
	Limit        int64
	Revision     int64
	Order        SortOrder
	Target       SortTarget
	Serializable bool
	KeysOnly     bool
	CountOnly    bool
	MinMod       int64
	MaxMod       int64
	MinCreate    int64
	MaxCreate    int64
}

// Filtered reports whether a revision filter is set.
func (q *RangeRequest) Filtered() bool {
	return q.MinMod != 0 || q.MaxMod != 0 || q.MinCreate != 0 || q.MaxCreate != 0
}

// DeleteRequest is etcdserverpb.DeleteRangeRequest.
type DeleteRequest struct {
	Key    []byte
	End    []byte
	PrevKV bool
	Mark   []byte // see package changemark
}

// CompareTarget is Compare.target, CompareResult is Compare.result.
type (
	CompareTarget int32
	CompareResult int32
)

// Compare targets and results.
const (
	CompareVersion CompareTarget = 0
	CompareCreate  CompareTarget = 1
	CompareMod     CompareTarget = 2
	CompareValue   CompareTarget = 3
	CompareLease   CompareTarget = 4

	Equal    CompareResult = 0
	Greater  CompareResult = 1
	Less     CompareResult = 2
	NotEqual CompareResult = 3
)

// Compare is etcdserverpb.Compare. Number or Value holds the operand. Both are zero if the request
// has set an operand that does not belong to the target.
type Compare struct {
	Result CompareResult
	Target CompareTarget
	Key    []byte
	End    []byte
	Number int64
	Value  []byte
}

// Op is etcdserverpb.RequestOp. At most one field is set.
type Op struct {
	Range  *RangeRequest
	Put    *PutRequest
	Delete *DeleteRequest
	Txn    *TxnRequest
}

// TxnRequest is etcdserverpb.TxnRequest.
type TxnRequest struct {
	Compare []Compare
	Success []Op
	Failure []Op
	Mark    []byte // see package changemark
	TooMany bool   // the request has more operations than ParseTxnOf allows, and is incomplete
}

// maxTxnDepth limits the nesting of txns that are decoded.
const maxTxnDepth = 10000

// ParsePut decodes a PutRequest.
func ParsePut(b []byte) (p PutRequest, ok bool) {
	ok = p.merge(b)
	return p, ok
}

func (p *PutRequest) merge(b []byte) bool {
	r := fieldReader{b: b}
	for r.next() {
		if r.typ == protowire.BytesType {
			switch r.num {
			case 1:
				p.Key = r.data
			case 2:
				p.Value = r.data
			}
			continue
		}
		if r.typ != protowire.VarintType {
			continue
		}
		switch r.num {
		case 3:
			p.Lease = int64(r.v)
		case 4:
			p.PrevKV = r.v != 0
		case 5:
			p.IgnoreValue = r.v != 0
		case 6:
			p.IgnoreLease = r.v != 0
		}
	}
	return !r.bad
}

// ParseRangeRequest decodes a RangeRequest.
func ParseRangeRequest(b []byte) (q RangeRequest, ok bool) {
	ok = q.merge(b)
	return q, ok
}

func (q *RangeRequest) merge(b []byte) bool {
	r := fieldReader{b: b}
	for r.next() {
		if r.typ == protowire.BytesType {
			switch r.num {
			case 1:
				q.Key = r.data
			case 2:
				q.End = r.data
			}
			continue
		}
		if r.typ != protowire.VarintType {
			continue
		}
		switch r.num {
		case 3:
			q.Limit = int64(r.v)
		case 4:
			q.Revision = int64(r.v)
		case 5:
			q.Order = SortOrder(r.v)
		case 6:
			q.Target = SortTarget(r.v)
		case 7:
			q.Serializable = r.v != 0
		case 8:
			q.KeysOnly = r.v != 0
		case 9:
			q.CountOnly = r.v != 0
		case 10:
			q.MinMod = int64(r.v)
		case 11:
			q.MaxMod = int64(r.v)
		case 12:
			q.MinCreate = int64(r.v)
		case 13:
			q.MaxCreate = int64(r.v)
		}
	}
	return !r.bad
}

// ParseDelete decodes a DeleteRangeRequest.
func ParseDelete(b []byte) (d DeleteRequest, ok bool) {
	ok = d.merge(b)
	return d, ok
}

func (d *DeleteRequest) merge(b []byte) bool {
	r := fieldReader{b: b}
	for r.next() {
		switch {
		case r.num == 1 && r.typ == protowire.BytesType:
			d.Key = r.data
		case r.num == 2 && r.typ == protowire.BytesType:
			d.End = r.data
		case r.num == 3 && r.typ == protowire.VarintType:
			d.PrevKV = r.v != 0
		case r.num == changemark.Field && r.typ == protowire.BytesType:
			d.Mark = r.data
		}
	}
	return !r.bad
}

// ParseTxn decodes a TxnRequest.
func ParseTxn(b []byte) (*TxnRequest, bool) { return ParseTxnOf(b, math.MaxInt) }

// ParseTxnOf decodes a TxnRequest with at most most operations, nested ones included. For a larger
// one it sets TooMany and stops decoding.
func ParseTxnOf(b []byte, most int) (*TxnRequest, bool) {
	if t := new(TxnRequest); t.merge(b, maxTxnDepth, most) {
		return t, true
	}
	return nil, false
}

func (t *TxnRequest) merge(b []byte, depth, most int) bool {
	n := countTxn(b)
	if depth == 0 || n.bad {
		return false
	}
	most -= max(len(t.Compare)+n.compares, len(t.Success)+n.success, len(t.Failure)+n.failure)
	if t.TooMany = t.TooMany || most < 0; t.TooMany {
		return true
	}
	t.Compare = slices.Grow(t.Compare, n.compares)
	t.Success = slices.Grow(t.Success, n.success)
	t.Failure = slices.Grow(t.Failure, n.failure)
	puts := make([]PutRequest, n.puts)
	ok := true
	r := fieldReader{b: b}
	for ok && r.next() {
		if r.typ != protowire.BytesType {
			continue
		}
		var op Op
		switch r.num {
		case 1:
			var c Compare
			c, ok = parseCompare(r.data)
			t.Compare = append(t.Compare, c)
		case 2:
			op, ok = parseOp(r.data, &puts, depth-1, most)
			t.Success = append(t.Success, op)
		case 3:
			op, ok = parseOp(r.data, &puts, depth-1, most)
			t.Failure = append(t.Failure, op)
		case changemark.Field:
			t.Mark = r.data
		}
	}
	return ok
}

func parseCompare(b []byte) (c Compare, ok bool) {
	var member protowire.Number
	var number int64
	var value []byte
	r := fieldReader{b: b}
	for r.next() {
		if r.typ == protowire.BytesType {
			switch r.num {
			case 3:
				c.Key = r.data
			case 7:
				member, value = 7, r.data
			case 64:
				c.End = r.data
			}
			continue
		}
		if r.typ != protowire.VarintType {
			continue
		}
		switch r.num {
		case 1:
			c.Result = CompareResult(r.v)
		case 2:
			c.Target = CompareTarget(r.v)
		case 4, 5, 6, 8:
			member, number = r.num, int64(r.v)
		}
	}
	// The operand counts only if it was given in the member that belongs to the target.
	switch {
	case c.Target == CompareVersion && member == 4, c.Target == CompareCreate && member == 5,
		c.Target == CompareMod && member == 6, c.Target == CompareLease && member == 8:
		c.Number = number
	case c.Target == CompareValue && member == 7:
		c.Value = value
	}
	return c, !r.bad
}

// txnCounts holds the number of elements in a txn without its nested txns. merge uses it to
// allocate its slices once.
type txnCounts struct {
	compares int
	success  int
	failure  int
	puts     int
	bad      bool // the txn cannot be read
}

// most returns the length of the longest list, which the limit on operations is compared with.
func (n *txnCounts) most() int { return max(n.compares, n.success, n.failure) }

func countTxn(b []byte) (n txnCounts) {
	r := fieldReader{b: b}
	for r.next() {
		if r.typ != protowire.BytesType {
			continue
		}
		switch r.num {
		case 1:
			n.compares++
			continue
		case 2:
			n.success++
		case 3:
			n.failure++
		default:
			continue
		}
		if len(r.data) > 0 && r.data[0] == 2<<3|byte(protowire.BytesType) {
			n.puts++
		}
	}
	n.bad = r.bad
	return n
}

// txnElement is the approximate memory of one decoded operation or compare, in bytes.
const txnElement = 128

// TxnBytes estimates the memory that ParseTxnOf needs for a TxnRequest, without the request itself.
func TxnBytes(b []byte, most int) int64 { return txnElement * elements(b, maxTxnDepth, most) }

func elements(b []byte, depth, most int) int64 {
	n := countTxn(b)
	if depth == 0 || n.most() > most {
		return 0 // ParseTxnOf does not decode it
	}
	most -= n.most()
	sum := int64(n.compares + n.success + n.failure)
	for r := (fieldReader{b: b}); r.next(); {
		if r.typ != protowire.BytesType || r.num != 2 && r.num != 3 {
			continue
		}
		for op := (fieldReader{b: r.data}); op.next(); {
			if op.num == 4 && op.typ == protowire.BytesType {
				sum += elements(op.data, depth-1, most)
			}
		}
	}
	return sum
}

// parseOp decodes one operation. It uses an element of puts for a put while there is one.
func parseOp(b []byte, puts *[]PutRequest, depth, most int) (op Op, ok bool) {
	r := fieldReader{b: b}
	var last protowire.Number
	for ok = true; ok && r.next(); {
		if r.typ != protowire.BytesType || r.num > 4 {
			continue
		}
		replaces := r.num != last
		if replaces && op.Txn != nil && op.Txn.incomplete() {
			break // the caller must refuse the request: some of its bytes are not checked
		}
		switch last = r.num; r.num {
		case 1:
			if replaces {
				op = Op{Range: new(RangeRequest)}
			}
			ok = op.Range.merge(r.data)
		case 2:
			if replaces {
				op = Op{Put: nextPut(puts)}
			}
			ok = op.Put.merge(r.data)
		case 3:
			if replaces {
				op = Op{Delete: new(DeleteRequest)}
			}
			ok = op.Delete.merge(r.data)
		case 4:
			if replaces {
				op = Op{Txn: new(TxnRequest)}
			}
			ok = op.Txn.merge(r.data, depth, most)
		}
	}
	return op, ok && !r.bad
}

func nextPut(puts *[]PutRequest) *PutRequest {
	if len(*puts) == 0 {
		return new(PutRequest)
	}
	p := &(*puts)[0]
	*puts = (*puts)[1:]
	return p
}

// incomplete reports whether the txn or a nested one has too many operations.
func (t *TxnRequest) incomplete() bool {
	return t.TooMany || t.any(func(op *Op) bool { return op.Txn != nil && op.Txn.TooMany })
}

// EachPut calls f for each put of the txn, in both branches and in nested txns.
func (t *TxnRequest) EachPut(f func(*PutRequest)) {
	t.any(func(op *Op) bool {
		if op.Put != nil {
			f(op.Put)
		}
		return false
	})
}

// Puts reports whether the txn contains a put, in any branch or nested txn.
func (t *TxnRequest) Puts() bool { return t.any(func(op *Op) bool { return op.Put != nil }) }

// ReadsHistory reports whether a range of the txn names a revision.
func (t *TxnRequest) ReadsHistory() bool {
	return t.any(func(op *Op) bool { return op.Range != nil && op.Range.Revision > 0 })
}

// Nested reports whether the txn contains another one.
func (t *TxnRequest) Nested() bool { return t.any(func(op *Op) bool { return op.Txn != nil }) }

// ReadOnly reports whether both branches contain only ranges. A nested txn counts as a write, even
// if it only reads.
func (t *TxnRequest) ReadOnly() bool {
	for _, branch := range [][]Op{t.Success, t.Failure} {
		for i := range branch {
			if branch[i].Range == nil {
				return false
			}
		}
	}
	return true
}

// any reports whether f is true for an operation of the txn or of its nested txns.
func (t *TxnRequest) any(f func(*Op) bool) bool {
	for _, branch := range [][]Op{t.Success, t.Failure} {
		for i := range branch {
			if f(&branch[i]) || (branch[i].Txn != nil && branch[i].Txn.any(f)) {
				return true
			}
		}
	}
	return false
}

// MaxRenewals is the number of leases that a stream or a member may ask to renew together.
const MaxRenewals = 1024

// LeaseEnding stands for the TTL of a lease whose time is over, but that is not revoked yet. Its
// client must not hear of the end while the keys exist, so the caller asks again.
const LeaseEnding = -1

// ParseLeaseID decodes a LeaseKeepAliveRequest.
func ParseLeaseID(b []byte) (id int64, ok bool) {
	r := fieldReader{b: b}
	for r.next() {
		if r.num == 1 && r.typ == protowire.VarintType {
			id = int64(r.v)
		}
	}
	return id, !r.bad
}
