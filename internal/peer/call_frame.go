package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The frames of the stream of calls are described in docs/format/peer.md#calls.

// callKind is the kind of a frame.
type callKind byte

const (
	callRenew   callKind = 1 // a question: the term of the sender, and the IDs of leases
	callWitness callKind = 2 // a question without a body
	callAnswer  callKind = 3
	callRefusal callKind = 4 // the body is the reason, as text
)

const (
	callHead = 13 // the size of the body, the kind, and the number
	// maxCallBody is more than the most renewals need, and the report of a cluster of 50 members.
	maxCallBody = 16 << 10
)

var errCallKind = errors.New("peer: unknown kind of call")

// callFrame is a question, or the reply with the same number.
type callFrame struct {
	kind   callKind
	number uint64
	body   []byte
}

func (f callFrame) appendTo(b []byte) []byte {
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(f.body))), byte(f.kind))
	return append(binary.BigEndian.AppendUint64(b, f.number), f.body...)
}

// callReader decodes the frames of one connection.
type callReader struct{ r *bufio.Reader }

func newCallReader(r io.Reader) callReader {
	return callReader{bufio.NewReaderSize(r, callHead+maxCallBody)}
}

// next returns a frame whose body is valid until the next call.
func (c callReader) next() (callFrame, error) {
	head, err := c.r.Peek(callHead)
	if err != nil {
		return callFrame{}, err
	}
	size := binary.BigEndian.Uint32(head)
	if size > maxCallBody {
		return callFrame{}, errTooLarge
	}
	b, err := c.r.Peek(callHead + int(size))
	if err != nil {
		return callFrame{}, cut(err)
	}
	_, _ = c.r.Discard(len(b)) // they are in the buffer
	return callFrame{callKind(b[4]), binary.BigEndian.Uint64(b[5:]), b[callHead:]}, nil
}

// hasNext reports whether next would return without a read.
func (c callReader) hasNext() bool {
	if c.r.Buffered() < callHead {
		return false
	}
	head, _ := c.r.Peek(callHead)
	return int64(binary.BigEndian.Uint32(head)) <= int64(c.r.Buffered()-callHead)
}

func encodeRenewals(term uint64, ids []int64) []byte {
	return appendNumbers(binary.BigEndian.AppendUint64(make([]byte, 0, 8+8*len(ids)), term), ids)
}

// decodeRenewals needs the member whose stream it is: a frame cannot speak for another one.
func decodeRenewals(from uint64, body []byte) (via wire.Forwarder, ids []int64, _ error) {
	if len(body) >= 8 {
		via = wire.Forwarder{ID: from, Term: binary.BigEndian.Uint64(body)}
		ids = decodeNumbers(body[8:])
	}
	if len(ids) == 0 {
		return via, nil, errMalformed
	}
	return via, ids, nil
}
