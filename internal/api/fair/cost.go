package fair

import (
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// These functions estimate the work that a request causes beyond its own bytes. They ask the index
// for sums, so they take O(log n) for a range. One key costs nothing here: that is part of a call.

// RangeCost returns the cost of a range request.
func RangeCost(v mvcc.View, q *wire.RangeRequest) int64 {
	if len(q.End) == 0 {
		return 0
	}
	r := wire.ParseRange(q.Key, q.End)
	keys, old := int64(v.Count(r)), q.Revision > 0 && q.Revision < v.Rev()
	returned := keys
	if q.CountOnly {
		returned = 0
	} else if q.Limit > 0 && q.Target != wire.SortByValue {
		returned = min(keys, q.Limit)
	}
	cost := returned * turns.Visit
	switch {
	case old: // it also visits deleted keys, which the index does not count
		cost = max(keys*turns.Visit, Seat)
	case !q.CountOnly && (q.Filtered() || q.Target != wire.SortByKey):
		cost = keys * turns.Visit
	}
	if returned > 0 && (!q.KeysOnly || q.Target == wire.SortByValue) {
		cost += v.Bytes(r) / keys * returned
	}
	return cost
}

// PutCost returns the cost of a put. With ignore_value, it writes the present value again.
func PutCost(v mvcc.View, p *wire.PutRequest) int64 {
	if !p.IgnoreValue {
		return 0
	}
	return int64(v.Get(wire.BytesString(p.Key)).Meta().ValueSize)
}

// DeleteCost returns the cost of a deletion.
func DeleteCost(v mvcc.View, d *wire.DeleteRequest) int64 {
	if len(d.End) == 0 {
		return 0
	}
	r := wire.ParseRange(d.Key, d.End)
	cost := int64(v.Count(r)) * turns.Change
	if d.PrevKV {
		cost += v.Bytes(r)
	}
	return cost
}

// RevokeCost returns the cost of the revoke of a lease. It counts only as many keys as matter.
func RevokeCost(v lease.View, id int64) int64 {
	return int64(v.CountAttached(id, turns.MaxCost/turns.Change)) * turns.Change
}

// TxnCost returns the cost of the compares of a transaction, and of its more expensive branch.
func TxnCost(v mvcc.View, t *wire.TxnRequest) (cost int64) {
	for i := range t.Compare {
		if c := &t.Compare[i]; len(c.End) > 0 {
			cost += RangeCost(v, &wire.RangeRequest{Key: c.Key, End: c.End,
				KeysOnly: c.Target != wire.CompareValue})
		} else if c.Target == wire.CompareValue {
			cost += int64(v.Get(wire.BytesString(c.Key)).Meta().ValueSize)
		}
	}
	return cost + max(branchCost(v, t.Success), branchCost(v, t.Failure))
}

func branchCost(v mvcc.View, ops []wire.Op) (cost int64) {
	for i := range ops {
		switch op := &ops[i]; {
		case op.Range != nil:
			cost += turns.Visit + RangeCost(v, op.Range)
		case op.Put != nil:
			cost += turns.Change + PutCost(v, op.Put)
		case op.Delete != nil:
			cost += turns.Change + DeleteCost(v, op.Delete)
		case op.Txn != nil:
			cost += TxnCost(v, op.Txn)
		}
	}
	return cost
}
