package client

import (
	"context"
	"sync"
)

// Txn builds one transaction: If, Then and Else, each at most once and in that
// order, then Commit. Calling them in another order panics. It is not for
// concurrent use.
//
// As in etcd, a transaction with only comparisons is serializable: it can see old data. An OpGet
// makes it linearizable.
type Txn interface {
	// If adds the comparisons. Without any, Then runs.
	If(cs ...Cmp) Txn
	// Then adds the operations that run if all comparisons hold, and Else those that run otherwise.
	Then(ops ...Op) Txn
	Else(ops ...Op) Txn
	Commit() (*TxnResponse, error)
}

type txn struct {
	do  func(context.Context, Op) (OpResponse, error)
	ctx context.Context

	mu      sync.Mutex
	cif     bool
	cthen   bool
	celse   bool
	cmps    []Cmp
	success []Op
	failure []Op
}

func (k *kv) Txn(ctx context.Context) Txn { return NewTxn(ctx, k.Do) }

// NewTxn begins a transaction that Commit gives to do, for types that wrap a KV.
func NewTxn(ctx context.Context, do func(context.Context, Op) (OpResponse, error)) Txn {
	return &txn{do: do, ctx: ctx}
}

func (t *txn) If(cs ...Cmp) Txn {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.cif:
		panic("cannot call If twice!")
	case t.cthen:
		panic("cannot call If after Then!")
	case t.celse:
		panic("cannot call If after Else!")
	}
	t.cif, t.cmps = true, append(t.cmps, cs...)
	return t
}

func (t *txn) Then(ops ...Op) Txn {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.cthen:
		panic("cannot call Then twice!")
	case t.celse:
		panic("cannot call Then after Else!")
	}
	t.cthen, t.success = true, append(t.success, ops...)
	return t
}

func (t *txn) Else(ops ...Op) Txn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.celse {
		panic("cannot call Else twice!")
	}
	t.celse, t.failure = true, append(t.failure, ops...)
	return t
}

func (t *txn) Commit() (*TxnResponse, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, err := t.do(t.ctx, OpTxn(t.cmps, t.success, t.failure))
	return r.txn, err
}
