package v3

import (
	"context"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// slotBytes is the size of a record's reference in the list of a response's records.
	slotBytes = 16
	// decodedRecord is how much longer a record counts if it is decoded, as in the gateway.
	decodedRecord = 128
	// usualKey is the assumed length of a key: the index has no sum of keys without their values.
	usualKey = 256
)

// smallResponse returns the size up to which a response needs no reservation.
func (s *service) smallResponse() int64 { return s.cfg.Memory.SmallResponse() }

// footprint estimates the memory of the records in a response.
type footprint struct {
	records    int64
	copied     int64 // bytes
	referenced int64 // bytes that gRPC sends from where they are
}

func (f *footprint) addRecord(kv wire.KV) {
	if f.records++; len(kv) < wire.ByReference {
		f.copied += int64(len(kv)) + perRecord
	} else {
		f.referenced += int64(len(kv))
	}
}

func (f *footprint) addRange(res *mvcc.Result) {
	for _, kv := range res.Records() {
		if res.Strip == mvcc.StripNothing {
			f.addRecord(kv)
		} else { // only keys and numbers are copied
			f.records++
			f.copied += int64(kv.StrippedSize()) + perRecord
		}
	}
}

func (f *footprint) addTxn(t *machine.TxnResult) {
	for i := 0; t != nil && i < len(t.Ops); i++ {
		op := &t.Ops[i]
		f.addRecord(op.Prev)
		f.addRange(op.PrevKVs)
		f.addRange(op.Range)
		f.addTxn(op.Txn)
	}
}

// sizeOf returns the size to reserve for a response. It fails if the response would take too much
// memory even alone.
func (s *service) sizeOf(ctx context.Context, f footprint) (int64, error) {
	n, limit := f.copied+f.records*slotBytes, s.cfg.Memory.LargestResponse()
	if whole := f.copied + f.referenced + f.records*decodedRecord; whole > s.smallResponse() {
		if _, gateway := access.Source(ctx); gateway {
			n, limit = whole, limit/jsonFactor
		}
	}
	if n > limit {
		return 0, mvcc.ErrTooLarge
	}
	return n, nil
}

// allowLists returns mvcc.ErrAllowance if the lists of a transaction without writes exceed the
// allowance of kv together. A range counts only a list that is long by itself.
func allowLists(kv mvcc.View, t *wire.TxnRequest) error {
	keys := 0
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		for i := range branch {
			if q := branch[i].Range; len(q.End) > 0 {
				keys += kv.Visits(q)
			}
		}
	}
	if a, n := kv.Allowance(), mvcc.ListBytes(keys); n > a.Bytes {
		a.Needed = n
		return mvcc.ErrAllowance
	}
	return nil
}

// expectedRange estimates the size of a range in the response to a write that has not run yet.
func (s *service) expectedRange(q *wire.RangeRequest) int64 {
	kv, largest := s.View().KV, int64(s.cfg.MaxRequestBytes)
	switch {
	case q.CountOnly:
		return 0
	case q.Revision > 0 && len(q.End) == 0: // the index has only the present sizes
		return largest
	case q.Revision > 0 && q.Limit > 0:
		return min(q.Limit, s.responses.Size/largest+1) * largest
	case q.Revision > 0:
		return s.responses.Size
	case len(q.End) == 0:
		return int64(kv.Get(wire.BytesString(q.Key)).Meta().ValueSize)
	}
	r := wire.ParseRange(q.Key, q.End)
	keys, size := int64(kv.Count(r)), kv.Bytes(r)
	if 0 < q.Limit && q.Limit < keys {
		keys, size = q.Limit, min(size, q.Limit*largest)
	}
	if q.KeysOnly && q.Target != wire.SortByValue {
		size = min(size, keys*usualKey)
	}
	return size + keys*decodedRecord
}

// expectedPrevious is expectedRange for the previous records of a put or a deletion.
func (s *service) expectedPrevious(wanted bool, key, end []byte) int64 {
	if !wanted {
		return 0
	}
	return s.expectedRange(&wire.RangeRequest{Key: key, End: end})
}

// expectedTxn is expectedRange for the larger branch of a transaction.
func (s *service) expectedTxn(t *wire.TxnRequest) int64 {
	sum := func(ops []wire.Op) (n int64) {
		for i := range ops {
			switch op := &ops[i]; {
			case op.Range != nil:
				n += s.expectedRange(op.Range)
			case op.Put != nil:
				n += s.expectedPrevious(op.Put.PrevKV, op.Put.Key, nil)
			case op.Delete != nil:
				n += s.expectedPrevious(op.Delete.PrevKV, op.Delete.Key, op.Delete.End)
			case op.Txn != nil:
				n += s.expectedTxn(op.Txn)
			}
		}
		return n
	}
	return max(sum(t.Success), sum(t.Failure))
}
