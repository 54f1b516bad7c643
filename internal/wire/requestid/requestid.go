// Package requestid is the name that a client gives to a write, so that the write takes effect once
// although the client sends it several times.
package requestid

import (
	"google.golang.org/protobuf/encoding/protowire"
)

// ID is a message in field 1001 of a PutRequest, DeleteRangeRequest or TxnRequest. An etcd skips
// this field.
type ID struct {
	Client uint64 // random, new for each client
	Number uint64 // different for each write of the client, and not 0
	Since  int64  // a revision that the client knew before it first sent the write; 0 for none
}

// Service is the gRPC service that takes a write which was sent before. It has the methods Put,
// DeleteRange and Txn of etcd's service KV.
const Service = "cairn.Repeat"

// Messages of errors that a client recognises.
const (
	// Forgotten means that this attempt had no effect. An earlier one may have had its effect.
	Forgotten = "cairn: it is not known any more whether this write has taken effect: read the keys"
	// NoRepeats means the same.
	NoRepeats = "cairn: writes cannot be repeated now: a member is new, or runs etcd"
	// NoEffect means that an earlier attempt has changed nothing, and that no other one will change
	// anything. The client can send the write with a new ID.
	NoEffect = "cairn: this write has changed nothing, and its answer is not known any more"
	// AnswerLost means that an earlier attempt had its effect.
	AnswerLost = "cairn: this write has taken effect, but its answer is not known any more: " +
		"read the keys"
)

const field = 1001

// Append appends the ID to an encoded request.
func (q *ID) Append(b []byte) []byte {
	m := make([]byte, 0, 40)
	m = protowire.AppendFixed64(protowire.AppendTag(m, 1, protowire.Fixed64Type), q.Client)
	for i, v := range []uint64{q.Number, uint64(q.Since)} {
		if v != 0 {
			m = protowire.AppendTag(m, protowire.Number(i+2), protowire.VarintType)
			m = protowire.AppendVarint(m, v)
		}
	}
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), m)
}

// Parse returns the ID of an encoded request. If it has several, the last one counts. ok is false
// if the request has none, or if that one is not valid.
func Parse(request []byte) (q ID, ok bool) {
	for b := request; len(b) > 0; {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return ID{}, false
		}
		b = b[n:]
		if num != field || typ != protowire.BytesType {
			if n = protowire.ConsumeFieldValue(num, typ, b); n < 0 {
				return ID{}, false
			}
			b = b[n:]
			continue
		}
		m, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return ID{}, false
		}
		b = b[n:]
		q, ok = parse(m)
	}
	return q, ok
}

func parse(b []byte) (q ID, ok bool) {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return q, false
		}
		b = b[n:]
		v := uint64(0)
		switch typ {
		case protowire.Fixed64Type:
			v, n = protowire.ConsumeFixed64(b)
		case protowire.VarintType:
			v, n = protowire.ConsumeVarint(b)
		default:
			n = protowire.ConsumeFieldValue(num, typ, b)
		}
		if n < 0 {
			return q, false
		}
		b = b[n:]
		switch num {
		case 1:
			q.Client = v
		case 2:
			q.Number = v
		case 3:
			q.Since = int64(v)
		}
	}
	return q, q.Number != 0
}
