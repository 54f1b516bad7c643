package v3

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// These functions check the shape of a request before it is proposed.

func checkRange(q *wire.RangeRequest) error {
	if len(q.Key) == 0 {
		return wire.ErrEmptyKey
	}
	if q.Order < wire.SortNone || q.Order > wire.SortDescend || q.Target < wire.SortByKey ||
		q.Target > wire.SortByValue {
		return wire.ErrInvalidSortOption
	}
	return nil
}

func checkPut(p *wire.PutRequest) error {
	if len(p.Key) == 0 {
		return wire.ErrEmptyKey
	}
	if p.IgnoreValue && len(p.Value) != 0 {
		return wire.ErrValueProvided
	}
	if p.IgnoreLease && p.Lease != 0 {
		return wire.ErrLeaseProvided
	}
	return nil
}

// checkTxn checks a transaction (v3-grpc.md sections 11.2 and 11.3). The operations of nested
// transactions count for the limit of the outer one.
func checkTxn(t *wire.TxnRequest, maxOps int) error {
	if err := checkOps(t, maxOps); err != nil {
		return err
	}
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		if _, _, err := checkDuplicateKeys(branch); err != nil {
			return err
		}
	}
	return nil
}

func checkOps(t *wire.TxnRequest, maxOps int) error {
	n := max(len(t.Compare), len(t.Success), len(t.Failure))
	if n > maxOps || t.TooMany {
		return wire.ErrTooManyOps
	}
	for i := range t.Compare {
		if len(t.Compare[i].Key) == 0 {
			return wire.ErrEmptyKey
		}
	}
	for _, branch := range [][]wire.Op{t.Success, t.Failure} {
		for i := range branch {
			op := &branch[i]
			var err error
			switch {
			case op.Range != nil:
				err = checkRange(op.Range)
			case op.Put != nil:
				err = checkPut(op.Put)
			case op.Delete != nil:
				if len(op.Delete.Key) == 0 {
					err = wire.ErrEmptyKey
				}
			case op.Txn != nil:
				err = checkOps(op.Txn, maxOps-n)
			default:
				err = wire.ErrKeyNotFound
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// keepsTooMuch refuses a transaction that writes too many values again. Every member needs memory
// for them.
func keepsTooMuch(limit int64) error {
	return status.Errorf(codes.InvalidArgument, "cairn: the puts with ignore_value "+
		"have more than %d MiB of values: split this transaction", limit>>20)
}

// keptBytes returns the present size of the values that the puts with ignore_value keep.
func keptBytes(v mvcc.View, t *wire.TxnRequest) int64 {
	return largerBranch(t, func(p *wire.PutRequest) int {
		if !p.IgnoreValue {
			return 0
		}
		return v.Get(wire.BytesString(p.Key)).Meta().ValueSize
	})
}

// maxComparedBytes bounds the values that a transaction with writes compares. Every member may have
// to read them from the disk, while all other writes wait.
const maxComparedBytes = 256 << 20

var errComparesTooMuch = status.Errorf(codes.InvalidArgument,
	"cairn: this transaction compares too many values (more than %d MiB): "+
		"compare revisions or smaller ranges", maxComparedBytes>>20)

// fewCompares is the default of --max-txn-ops.
const fewCompares = 128

// comparedBytes returns the present size of the keys and values that compares of values may read.
// Single keys count only in nested transactions, or among more than fewCompares compares.
func comparedBytes(v mvcc.View, t *wire.TxnRequest) int64 {
	return sumOfCompares(t, func(in *wire.TxnRequest, c *wire.Compare) int64 {
		counts := in != t || len(t.Compare) > fewCompares || len(c.End) > 0
		if c.Target != wire.CompareValue || !counts {
			return 0
		}
		return v.Bytes(wire.ParseRange(c.Key, c.End))
	})
}

// A transaction with writes may compare each key of the store twice, and always minComparedKeys
// keys. Every member visits them while all other writes wait.
const minComparedKeys = 4_000_000

var errComparesTooManyKeys = status.Error(codes.InvalidArgument,
	"cairn: this transaction compares too many keys: compare fewer or smaller ranges")

// checkCompares refuses a transaction with writes whose compares would take too long.
func checkCompares(v mvcc.View, t *wire.TxnRequest) error {
	keys := sumOfCompares(t, func(_ *wire.TxnRequest, c *wire.Compare) int64 {
		if len(c.End) == 0 {
			return 1
		}
		return int64(v.Count(wire.ParseRange(c.Key, c.End)))
	})
	if keys > max(minComparedKeys, 2*int64(v.Keys())) {
		return errComparesTooManyKeys
	}
	if comparedBytes(v, t) > maxComparedBytes {
		return errComparesTooMuch
	}
	return nil
}

// sumOfCompares adds up the costs of the compares that run if each transaction takes its more
// expensive branch. cost gets a compare, and the transaction that has it.
func sumOfCompares(t *wire.TxnRequest, cost func(*wire.TxnRequest, *wire.Compare) int64) (n int64) {
	for i := range t.Compare {
		n += cost(t, &t.Compare[i])
	}
	sum := func(ops []wire.Op) (n int64) {
		for i := range ops {
			if ops[i].Txn != nil {
				n += sumOfCompares(ops[i].Txn, cost)
			}
		}
		return n
	}
	return n + max(sum(t.Success), sum(t.Failure))
}

// txnCost returns the number of bytes that the more expensive branch adds to the database.
func txnCost(t *wire.TxnRequest) int {
	cost := func(p *wire.PutRequest) int { return putCost + len(p.Key) + len(p.Value) }
	return int(largerBranch(t, cost))
}

// largerBranch adds up the sizes of the puts in each branch, and returns the larger sum.
func largerBranch(t *wire.TxnRequest, size func(*wire.PutRequest) int) int64 {
	sum := func(ops []wire.Op) (n int64) {
		for i := range ops {
			switch op := &ops[i]; {
			case op.Put != nil:
				n += int64(size(op.Put))
			case op.Txn != nil:
				n += largerBranch(op.Txn, size)
			}
		}
		return n
	}
	return max(sum(t.Success), sum(t.Failure))
}
