package machine

import (
	"cmp"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A txn takes effect as a whole or not at all. First choose decides which branches run, nested txns
// included. Then checkPath checks every operation that will run. Both use the state before the txn.
// Only then execute runs the operations, and each one sees the changes of those before it
// (v3-grpc.md sections 11.4 to 11.6).

// path records which branch of a txn runs, and the same for each nested txn in that branch, in
// order.
type path struct {
	succeeded bool
	nested    []path
	compares  int // that were evaluated, also in nested txns
}

func (p *path) branch(t *wire.TxnRequest) []wire.Op {
	if p.succeeded {
		return t.Success
	}
	return t.Failure
}

// chooseBranches evaluates the compares. An error means that a value could not be read.
func chooseBranches(v mvcc.View, t *wire.TxnRequest) (p path, err error) {
	p.succeeded = true
	for i := 0; i < len(t.Compare) && p.succeeded; i++ {
		p.compares++
		if p.succeeded, err = holds(v, &t.Compare[i]); err != nil {
			return p, err
		}
	}
	for _, op := range p.branch(t) {
		if op.Txn != nil {
			nested, err := chooseBranches(v, op.Txn)
			if err != nil {
				return p, err
			}
			p.nested = append(p.nested, nested)
			p.compares += nested.compares
		}
	}
	return p, nil
}

// holds evaluates one compare. It must be true for every key of the range. An empty range is
// treated as a missing key.
func holds(v mvcc.View, c *wire.Compare) (all bool, err error) {
	r := wire.ParseRange(c.Key, c.End)
	if key, ok := r.Single(); ok {
		return holdsFor(v, v.Get(key), c)
	}
	found := false
	if !r.Empty() {
		v.Each(r, func(e mvcc.Entry) bool {
			found = true
			all, err = holdsFor(v, e, c)
			return all
		})
	}
	if !found {
		return holdsFor(v, "", c)
	}
	return all, err
}

func holdsFor(v mvcc.View, e mvcc.Entry, c *wire.Compare) (bool, error) {
	f := e.Meta()
	var have int64
	result := 0
	switch c.Target {
	case wire.CompareValue:
		kv, err := v.Load(e)
		if kv == "" {
			return false, err // a missing value equals nothing and differs from nothing
		}
		result = cmp.Compare(kv.Fields().Value, wire.BytesString(c.Value))
	case wire.CompareVersion:
		have = f.Version
	case wire.CompareCreate:
		have = f.CreateRevision
	case wire.CompareMod:
		have = f.ModRevision
	case wire.CompareLease:
		have = f.LeaseID
	}
	if c.Target >= wire.CompareVersion && c.Target <= wire.CompareLease &&
		c.Target != wire.CompareValue {
		result = cmp.Compare(have, c.Number)
	}
	switch c.Result {
	case wire.Equal:
		return result == 0, nil
	case wire.NotEqual:
		return result != 0, nil
	case wire.Greater:
		return result > 0, nil
	case wire.Less:
		return result < 0, nil
	}
	return true, nil
}

// txn executes a txn that may write. refused is the reason why it has no effect. err means that the
// engine has failed, and that a part of the txn may have been executed.
func (m *Machine) txn(t *wire.TxnRequest) (res *TxnResult, refused, err error) {
	before := m.kv.Peek()
	p, err := chooseBranches(before, t)
	if err != nil {
		return nil, nil, err
	}
	m.ops.checks.Ranges += p.compares
	if err := checkPath(before, t, &p, m); err != nil {
		return nil, err, nil
	}
	if err := checkTxnQuota(before, m.limits.View(), levelOf(m.history), t, &p); err != nil {
		return nil, err, nil
	}
	res, err = m.execute(t, &p)
	if sabotage.On(m.cfg.Sabotage.RefuseUnread) {
		return res, err, nil
	}
	return res, nil, err
}

// ReadTxn executes a txn that only reads, on a view. It adds its operations to ops.
func ReadTxn(v mvcc.View, t *wire.TxnRequest, ops *OpCounts) (*TxnResult, error) {
	p, err := chooseBranches(v, t)
	ranges := p.compares
	defer func() { ops.addStoreTxn(OpCounts{Ranges: ranges}) }()
	if err != nil {
		return nil, err
	}
	if err := checkPath(v, t, &p, nil); err != nil {
		return nil, err
	}
	res := &TxnResult{Succeeded: p.succeeded}
	for _, op := range p.branch(t) {
		if op.Range == nil {
			return nil, wire.ErrKeyNotFound
		}
		ranges++
		r, err := v.Range(op.Range)
		if err != nil {
			return nil, err
		}
		res.Ops = append(res.Ops, OpResult{Rev: r.Rev, Range: &r})
	}
	return res, nil
}

// checkPath checks the operations that will run. m is nil if none of them writes.
func checkPath(v mvcc.View, t *wire.TxnRequest, p *path, m *Machine) error {
	nested := p.nested
	for _, op := range p.branch(t) {
		switch {
		case op.Put != nil && m != nil:
			if len(op.Put.Key) == 0 {
				return wire.ErrEmptyKey
			}
			if err := m.checkPut(op.Put); err != nil {
				return err
			}
			m.ops.checks.countPrevious(op.Put)
		case op.Delete != nil && m != nil:
			if err := m.mayDelete(op.Delete); err != nil {
				return err
			}
		case op.Range != nil:
			if rev := op.Range.Revision; rev > v.Rev() {
				return wire.ErrFutureRev
			} else if rev != 0 && rev < v.CompactRev() {
				return wire.ErrCompacted
			}
		case op.Txn != nil:
			if err := checkPath(v, op.Txn, &nested[0], m); err != nil {
				return err
			}
			nested = nested[1:]
		}
	}
	return nil
}

func (m *Machine) execute(t *wire.TxnRequest, p *path) (*TxnResult, error) {
	ops := p.branch(t)
	res := &TxnResult{Succeeded: p.succeeded, Ops: make([]OpResult, 0, len(ops))}
	nested := p.nested
	for _, op := range ops {
		var r OpResult
		var err error
		switch {
		case op.Range != nil:
			m.ops.gets++
			r.Range, err = m.read(op.Range)
		case op.Put != nil:
			r.Put = true
			r.Prev, err = m.put(op.Put)
		case op.Delete != nil:
			r.Delete = true
			r.Deleted, r.PrevKVs, err = m.deleteRange(op.Delete)
		case op.Txn != nil:
			r.Txn, err = m.execute(op.Txn, &nested[0])
			nested = nested[1:]
		}
		if err != nil {
			return nil, err // the path was checked, so the engine has failed
		}
		if r.Range != nil || r.Put || r.Delete {
			r.Rev = m.kv.Peek().Rev()
		}
		res.Ops = append(res.Ops, r)
		if r.Put && op.Put.PrevKV {
			m.answers.prevGoesTo(&res.Ops[len(res.Ops)-1].Prev) // Ops never grows
		}
	}
	return res, nil
}
