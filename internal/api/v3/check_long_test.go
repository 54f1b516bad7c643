//go:build long

package v3

import (
	"fmt"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestHostileTxnIsCheckedQuickly checks the largest transactions that fit into a request: 100,000
// operations.
func TestHostileTxnIsCheckedQuickly(t *testing.T) {
	const n = 100_000
	spans := func(i int) wire.Op {
		return doDel(fmt.Sprintf("%06d", 2*i), fmt.Sprintf("%06d", 2*i+1))
	}
	wide := &wire.TxnRequest{
		Success: append(repeat(n/2, spans), repeat(n/2, func(i int) wire.Op {
			return doPut(fmt.Sprintf("%06d", 2*i+1))
		})...),
	}
	// Two children on each of many levels: 2 to the power of 16 leaves.
	var tree func(depth, at int) wire.Op
	tree = func(depth, at int) wire.Op {
		if depth == 0 {
			return doTxn(ops(spans(at)), ops(doPut(fmt.Sprintf("%06d", 2*at+1))))
		}
		return doTxn(ops(tree(depth-1, 2*at), tree(depth-1, 2*at+1)), nil)
	}
	deep := ops(doPut("x"))
	for i := range 100 {
		deep = append(repeat(n/200, func(j int) wire.Op {
			return spans(i*n/200 + j)
		}), doTxn(deep, nil))
	}
	for name, txn := range map[string]*wire.TxnRequest{"wide": wide,
		"tree": {Success: ops(tree(16, 0))}, "deep": {Success: deep}} {
		began := testtime.CPU() // does not depend on the load of the machine
		if err := checkTxn(txn, 1<<30); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if took := testtime.CPU() - began; took > 3*time.Second {
			t.Errorf("%s: checking took %v", name, took)
		}
	}
}
