package wire

import "google.golang.org/protobuf/encoding/protowire"

// ReadsValues reports whether the effect of a write may depend on stored values: it compares a
// value, or has a put with ignore_value. It allocates nothing, so each write can be asked.
func ReadsValues(kind Kind, body []byte) bool {
	switch kind {
	case KindPut:
		p, _ := ParsePut(body)
		return p.IgnoreValue
	case KindTxn:
		return txnReadsValues(body, maxTxnDepth)
	}
	return false
}

func txnReadsValues(b []byte, depth int) bool {
	const compares, success, failure = 1, 2, 3
	for r := (fieldReader{b: b}); depth > 0 && r.next(); {
		switch {
		case r.typ != protowire.BytesType:
		case r.num == compares:
			if c, _ := parseCompare(r.data); c.Target == CompareValue {
				return true
			}
		case r.num == success, r.num == failure:
			if opReadsValues(r.data, depth-1) {
				return true
			}
		}
	}
	return false
}

func opReadsValues(b []byte, depth int) bool {
	const put, txn = 2, 4
	for r := (fieldReader{b: b}); r.next(); {
		switch {
		case r.typ != protowire.BytesType:
		case r.num == put && ReadsValues(KindPut, r.data):
			return true
		case r.num == txn && txnReadsValues(r.data, depth):
			return true
		}
	}
	return false
}
