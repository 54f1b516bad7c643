package wire

import "google.golang.org/protobuf/encoding/protowire"

// ReadsValues reports whether the effect of a txn may depend on stored values: it compares a value,
// or has a put with ignore_value.
func (t *TxnRequest) ReadsValues() bool {
	for i := range t.Compare {
		if t.Compare[i].Target == CompareValue {
			return true
		}
	}
	for _, branch := range [...][]Op{t.Success, t.Failure} {
		for i := range branch {
			op := &branch[i]
			if (op.Put != nil && op.Put.IgnoreValue) || (op.Txn != nil && op.Txn.ReadsValues()) {
				return true
			}
		}
	}
	return false
}

// firstOps is the number of operations that SeemsToReadValues examines. All operations of a large
// txn would take a fortieth of its time.
const firstOps = 8

// SeemsToReadValues is ReadsValues for the beginning of an encoded write. Clients encode the
// compares first. It allocates nothing, so each entry of the log can be asked.
func SeemsToReadValues(kind Kind, body []byte) bool {
	switch kind {
	case KindPut:
		return keepsValue(body)
	case KindTxn:
		ops := firstOps
		return txnReadsValues(body, &ops)
	}
	return false
}

func keepsValue(put []byte) bool {
	p, _ := ParsePut(put)
	return p.IgnoreValue
}

// txnReadsValues takes each operation from left. That also bounds its depth.
func txnReadsValues(b []byte, left *int) bool {
	const compares, success, failure = 1, 2, 3
	for r := (fieldReader{b: b}); *left > 0 && r.next(); {
		switch {
		case r.typ != protowire.BytesType:
		case r.num == compares:
			if c, _ := parseCompare(r.data); c.Target == CompareValue {
				return true
			}
		case r.num == success, r.num == failure:
			*left--
			if opReadsValues(r.data, left) {
				return true
			}
		}
	}
	return false
}

func opReadsValues(b []byte, left *int) bool {
	const put, txn = 2, 4
	for r := (fieldReader{b: b}); r.next(); {
		switch {
		case r.typ != protowire.BytesType:
		case r.num == put && keepsValue(r.data):
			return true
		case r.num == txn && txnReadsValues(r.data, left):
			return true
		}
	}
	return false
}
