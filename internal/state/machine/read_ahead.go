package machine

import (
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A compare of a value and a put with ignore_value change the state by a stored value. So Apply
// must read it, and all later writes wait for that. If another goroutine has read the value before,
// Apply finds it in the caches, and does not wait for the disk. An error here is left to Apply.

// ReadAhead reads the values that Apply would read for a write in the state v.
func ReadAhead(v mvcc.View, kind wire.Kind, body []byte) {
	v = v.Unnoticed()
	switch kind {
	case wire.KindPut:
		if p, ok := wire.ParsePut(body); ok {
			readAheadForPut(v, &p)
		}
	case wire.KindTxn:
		t, ok := wire.ParseTxn(body)
		if !ok {
			return
		}
		if p, err := chooseBranches(v, t); err == nil {
			readAheadForPath(v, t, &p)
		}
	}
}

func readAheadForPath(v mvcc.View, t *wire.TxnRequest, p *path) {
	nested := p.nested
	for _, op := range p.branch(t) {
		switch {
		case op.Put != nil:
			readAheadForPut(v, op.Put)
		case op.Txn != nil:
			readAheadForPath(v, op.Txn, &nested[0])
			nested = nested[1:]
		}
	}
}

func readAheadForPut(v mvcc.View, p *wire.PutRequest) {
	if p.IgnoreValue {
		_, _ = v.Load(v.Get(wire.BytesString(p.Key)))
	}
}
