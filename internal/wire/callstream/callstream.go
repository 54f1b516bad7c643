// Package callstream is the encoding of a stream that carries many short calls. HTTP/2 and gRPC
// do more work for a call than a server does for a put. Client and server save it when the calls
// share a stream: they send what has gathered as one message.
//
// The messages are protobuf:
//
//	message Calls   { repeated Call calls = 1; }
//	message Call    { uint64 id = 1; uint32 method = 2; bytes request = 3; }
//	message Answers { repeated Answer answers = 1; }
//	message Answer  { uint64 id = 1; uint32 code = 2; string message = 3; bytes response = 4; }
//
// The client chooses the IDs. The server answers in any order. Its first message is empty: it says
// that the server accepts calls. A server that ends the stream with status OK, or with the error
// "server stopped", has answered every call that it has begun.
package callstream

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

// Method is the gRPC method of the stream. Its service has no other method.
const (
	Service = "cairn.Calls"
	Stream  = "Stream"
	Method  = "/" + Service + "/" + Stream
)

// The methods of etcd's service KV that the stream carries.
const (
	Range uint8 = iota + 1
	Put
	DeleteRange
	Txn
	methods // number of methods, and 1
)

// MaxRequest is the size of the largest request that a client may send over the stream, in
// bytes. Larger ones would hold up the others. MaxMessage bounds the calls in one message.
const (
	MaxRequest = 16 << 10
	MaxMessage = 256 << 10
)

// Call is one request.
type Call struct {
	ID      uint64
	Method  uint8
	Request []byte // part of the message
}

// Answer is the response to a call, or its error.
type Answer struct {
	ID       uint64
	Code     uint32 // of gRPC's status
	Message  string // of the status
	Response []byte // part of the message
}

var errMalformed = errors.New("callstream: malformed message")

// The tags of the fields: all numbers are less than 16, so that a tag has one byte.
const (
	tagElement  = 1<<3 | byte(protowire.BytesType)
	tagID       = 1<<3 | byte(protowire.VarintType)
	tagSecond   = 2<<3 | byte(protowire.VarintType) // method or code
	tagRequest  = 3<<3 | byte(protowire.BytesType)
	tagMessage  = tagRequest
	tagResponse = 4<<3 | byte(protowire.BytesType)
)

// AppendCall appends a call to a message, but for its request. The caller appends that: it has size
// bytes.
func AppendCall(b []byte, id uint64, method uint8, size int) []byte {
	n := 3 + protowire.SizeVarint(id) + 1 + protowire.SizeBytes(size)
	b = protowire.AppendVarint(append(b, tagElement), uint64(n))
	b = protowire.AppendVarint(append(b, tagID), id)
	b = append(b, tagSecond, method, tagRequest)
	return protowire.AppendVarint(b, uint64(size))
}

// AppendAnswer appends the head of a response. The caller appends the response: it has size bytes.
func AppendAnswer(b []byte, id uint64, size int) []byte {
	n := 1 + protowire.SizeVarint(id) + 1 + protowire.SizeBytes(size)
	b = protowire.AppendVarint(append(b, tagElement), uint64(n))
	b = protowire.AppendVarint(append(b, tagID), id)
	return protowire.AppendVarint(append(b, tagResponse), uint64(size))
}

// AppendError appends the answer to a call that has failed.
func AppendError(b []byte, id uint64, code uint32, message string) []byte {
	n := 1 + protowire.SizeVarint(id) + 1 + protowire.SizeVarint(uint64(code)) + 1 +
		protowire.SizeBytes(len(message))
	b = protowire.AppendVarint(append(b, tagElement), uint64(n))
	b = protowire.AppendVarint(append(b, tagID), id)
	b = protowire.AppendVarint(append(b, tagSecond), uint64(code))
	return protowire.AppendString(append(b, tagMessage), message)
}

// Calls calls f for each call in a message, until f returns an error.
func Calls(b []byte, f func(Call) error) error {
	return elements(b, func(e *element) error {
		if e.second == 0 || e.second >= uint64(methods) || len(e.third) > MaxRequest {
			return errMalformed
		}
		return f(Call{ID: e.id, Method: uint8(e.second), Request: e.third})
	})
}

// Answers calls f for each answer in a message.
func Answers(b []byte, f func(Answer)) error {
	return elements(b, func(e *element) error {
		f(Answer{ID: e.id, Code: uint32(e.second), Message: string(e.third), Response: e.fourth})
		return nil
	})
}

// element is a call or an answer.
type element struct {
	id     uint64
	second uint64 // method or code
	third  []byte // request or message
	fourth []byte // response
}

// elements calls f for each element of a message. It skips unknown fields, which later versions may
// have.
func elements(b []byte, f func(*element) error) error {
	var e element
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errMalformed
		}
		b = b[n:]
		if num != 1 || typ != protowire.BytesType {
			if n = protowire.ConsumeFieldValue(num, typ, b); n < 0 {
				return errMalformed
			}
			b = b[n:]
			continue
		}
		fields, n := protowire.ConsumeBytes(b)
		if n < 0 || !e.parse(fields) {
			return errMalformed
		}
		b = b[n:]
		if err := f(&e); err != nil {
			return err
		}
	}
	return nil
}

func (e *element) parse(b []byte) bool {
	*e = element{}
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		switch {
		case num <= 2 && typ == protowire.VarintType:
			v, n := protowire.ConsumeVarint(b)
			if n < 0 {
				return false
			}
			b = b[n:]
			if num == 1 {
				e.id = v
			} else {
				e.second = v
			}
		case (num == 3 || num == 4) && typ == protowire.BytesType:
			v, n := protowire.ConsumeBytes(b)
			if n < 0 {
				return false
			}
			b = b[n:]
			if num == 3 {
				e.third = v
			} else {
				e.fourth = v
			}
		default:
			if n = protowire.ConsumeFieldValue(num, typ, b); n < 0 {
				return false
			}
			b = b[n:]
		}
	}
	return true
}
