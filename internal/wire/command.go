package wire

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Kind is the type of a command. Its value is the field number in etcd's InternalRaftRequest.
type Kind int32

// The kinds of commands.
const (
	KindNone            Kind = 0
	KindRange           Kind = 3
	KindPut             Kind = 4
	KindDeleteRange     Kind = 5
	KindTxn             Kind = 6
	KindCompaction      Kind = 7
	KindLeaseGrant      Kind = 8
	KindLeaseRevoke     Kind = 9
	KindAlarm           Kind = 10
	KindLeaseCheckpoint Kind = 11

	KindAuthEnable               Kind = 1000
	KindAuthDisable              Kind = 1011
	KindAuthenticate             Kind = 1012
	KindAuthStatus               Kind = 1013
	KindAuthUserAdd              Kind = 1100
	KindAuthUserDelete           Kind = 1101
	KindAuthUserGet              Kind = 1102
	KindAuthUserChangePassword   Kind = 1103
	KindAuthUserGrantRole        Kind = 1104
	KindAuthUserRevokeRole       Kind = 1105
	KindAuthUserList             Kind = 1106
	KindAuthRoleList             Kind = 1107
	KindAuthRoleAdd              Kind = 1200
	KindAuthRoleDelete           Kind = 1201
	KindAuthRoleGet              Kind = 1202
	KindAuthRoleGrantPermission  Kind = 1203
	KindAuthRoleRevokePermission Kind = 1204

	KindClusterVersionSet    Kind = 1300
	KindMemberAttrSet        Kind = 1301
	KindDowngradeInfoSet     Kind = 1302
	KindDowngradeVersionTest Kind = 9900
	fieldHeader                   = 100
	fieldID                       = 1
	fieldRawMethod                = 2 // the method in a bare v2 request; see ParseCommand

	// fieldV2 is the field of a RangeRequest that carries a request of the v2 API. An etcd member
	// reads such an entry as a range without a client, and ignores it. It would crash on an unknown
	// kind of command.
	fieldV2 = 70000
)

// Known reports whether this version of cairn can execute the command.
func (k Kind) Known() bool {
	switch k {
	case KindV2, KindRange, KindPut, KindDeleteRange, KindTxn, KindCompaction, KindAlarm,
		KindLeaseGrant, KindLeaseRevoke, KindLeaseCheckpoint,
		KindAuthEnable, KindAuthDisable, KindAuthenticate, KindAuthStatus,
		KindAuthUserAdd, KindAuthUserDelete, KindAuthUserGet, KindAuthUserChangePassword,
		KindAuthUserGrantRole, KindAuthUserRevokeRole, KindAuthUserList,
		KindAuthRoleAdd, KindAuthRoleDelete, KindAuthRoleGet, KindAuthRoleList,
		KindAuthRoleGrantPermission, KindAuthRoleRevokePermission,
		KindClusterVersionSet, KindMemberAttrSet, KindDowngradeInfoSet, KindDowngradeVersionTest:
		return true
	}
	return false
}

// Command is the data of one log entry, encoded as etcd's InternalRaftRequest. The body is the
// client's request, unchanged unless Normalize is needed.
type Command struct {
	ID           uint64 // the request's ID; the member that proposed the command waits for it
	User         string // the user who sent the request, "" for none
	AuthRevision uint64
	Kind         Kind
	Body         []byte // shares the memory of the entry
	// Raw is set if an etcd 3.4 or 3.5 has written the command: a request of the v2 API with
	// nothing around it. Body is the whole entry then.
	Raw bool
}

var errMalformedCommand = errors.New("wire: malformed command")

// AppendCommand appends the encoding of c.
func AppendCommand(b []byte, c *Command) []byte {
	// Protobuf encoders write fields in ascending order. The header has number 100, so smaller
	// bodies come before it.
	if c.Kind < fieldHeader {
		b = appendBody(b, c)
	}
	b = appendHeader(b, c)
	if c.Kind > fieldHeader {
		b = appendBody(b, c)
	}
	return b
}

func appendHeader(b []byte, c *Command) []byte {
	n := SizeUint(1, c.ID) + SizeString(2, c.User) + SizeUint(3, c.AuthRevision)
	b = protowire.AppendTag(b, fieldHeader, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(n))
	b = AppendUint(b, 1, c.ID)
	b = AppendString(b, 2, c.User)
	return AppendUint(b, 3, c.AuthRevision)
}

func appendBody(b []byte, c *Command) []byte {
	if c.Kind == KindV2 {
		b = protowire.AppendTag(b, protowire.Number(KindRange), protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(carriedSize(c)))
		b = protowire.AppendTag(b, fieldV2, protowire.BytesType)
		return protowire.AppendBytes(b, c.Body)
	}
	b = protowire.AppendTag(b, protowire.Number(c.Kind), protowire.BytesType)
	return protowire.AppendBytes(b, c.Body)
}

// carriedSize returns the size of the RangeRequest that carries a v2 request.
func carriedSize(c *Command) int {
	return protowire.SizeTag(fieldV2) + protowire.SizeBytes(len(c.Body))
}

// CommandSize returns the number of bytes that AppendCommand adds. --max-request-bytes limits it.
func CommandSize(c *Command) int {
	n := SizeUint(1, c.ID) + SizeString(2, c.User) + SizeUint(3, c.AuthRevision)
	body := len(c.Body)
	if c.Kind == KindV2 {
		body = carriedSize(c)
	}
	return protowire.SizeTag(fieldHeader) + protowire.SizeBytes(n) +
		protowire.SizeTag(protowire.Number(c.Kind)) + protowire.SizeBytes(body)
}

// MessageCommand returns a command with the encoding of m as its body.
func MessageCommand(id uint64, k Kind, m proto.Message) (*Command, error) {
	body, err := proto.Marshal(m)
	if err != nil {
		return nil, err
	}
	return &Command{ID: id, Kind: k, Body: body}, nil
}

// ParseCommand decodes the data of a log entry. A command has exactly one body. A command that this
// version does not know is returned with its number as Kind.
//
// etcd 3.4 and 3.5 also write requests of the v2 API without a command around them. ParseCommand
// recognises them by their method and returns them as KindV2.
func ParseCommand(b []byte) (c Command, err error) {
	r := fieldReader{b: b}
	for r.next() {
		switch {
		case r.num == fieldID && r.typ == protowire.VarintType:
			if c.ID == 0 {
				c.ID = r.v
			}
		case r.num == fieldHeader && r.typ == protowire.BytesType:
			h := fieldReader{b: r.data}
			for h.next() {
				switch {
				case h.num == 1 && h.typ == protowire.VarintType:
					c.ID = h.v
				case h.num == 2 && h.typ == protowire.BytesType:
					c.User = string(h.data)
				case h.num == 3 && h.typ == protowire.VarintType:
					c.AuthRevision = h.v
				}
			}
			if h.bad {
				return c, errMalformedCommand
			}
		case r.num == fieldRawMethod && r.typ == protowire.BytesType && c.Kind == KindNone &&
			v2Method(r.data):
			return Command{ID: c.ID, Kind: KindV2, Body: b, Raw: true}, nil
		case r.typ == protowire.BytesType:
			if c.Kind != KindNone {
				return c, errMalformedCommand
			}
			c.Kind, c.Body = Kind(r.num), r.data
			if c.Kind == KindRange {
				unpackV2(&c)
			}
		}
	}
	if r.bad {
		return c, errMalformedCommand
	}
	return c, nil
}

// v2Method reports whether b is the method of a v2 request.
func v2Method(b []byte) bool {
	switch string(b) {
	case V2Post, V2Put, V2Delete, V2Sync, "GET", "QGET", "HEAD":
		return true
	}
	return false
}

// unpackV2 turns a RangeRequest that carries a v2 request into a command of KindV2.
func unpackV2(c *Command) {
	for r := (fieldReader{b: c.Body}); r.next(); {
		if r.num == fieldV2 && r.typ == protowire.BytesType {
			c.Kind, c.Body = KindV2, r.data
			return
		}
	}
}

// fieldReader iterates over the fields of a protobuf message.
type fieldReader struct {
	b    []byte
	num  protowire.Number
	typ  protowire.Type
	v    uint64 // value of a varint field
	data []byte // value of a length-delimited field; shares the memory of the message
	bad  bool   // the message is not valid protobuf
}

func (r *fieldReader) next() bool {
	if len(r.b) == 0 || r.bad {
		return false
	}
	if r.nextShort() {
		return true
	}
	num, typ, n := protowire.ConsumeTag(r.b)
	// Requests are written to the log unchanged, and every member must be able to read them. So
	// refuse everything that protobuf refuses: ConsumeTag accepts field numbers that are too large.
	if n < 0 || num > protowire.MaxValidNumber {
		r.bad = true
		return false
	}
	r.b = r.b[n:]
	r.num, r.typ = num, typ
	switch typ {
	case protowire.VarintType:
		r.v, n = protowire.ConsumeVarint(r.b)
	case protowire.BytesType:
		r.data, n = protowire.ConsumeBytes(r.b)
	default:
		n = protowire.ConsumeFieldValue(num, typ, r.b)
	}
	if n < 0 {
		r.bad = true
		return false
	}
	r.b = r.b[n:]
	return true
}

// nextShort is next for the usual field: bytes with a number below 16 and a size below 16 KiB.
func (r *fieldReader) nextShort() bool {
	b := r.b
	if len(b) < 3 || b[0]&0x87 != byte(protowire.BytesType) || b[0]>>3 == 0 {
		return false
	}
	size, at := int(b[1]), 2
	if size >= 0x80 {
		size, at = size&0x7f|int(b[2])<<7, 3
	}
	if size >= 1<<14 || at+size > len(b) {
		return false
	}
	r.num, r.typ = protowire.Number(b[0]>>3), protowire.BytesType
	r.data, r.b = b[at:at+size], b[at+size:]
	return true
}

// AppendUint appends a varint field unless it is zero.
func AppendUint(b []byte, num protowire.Number, v uint64) []byte {
	if v == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, num, protowire.VarintType), v)
}

// AppendString appends a length-delimited field unless it is empty.
func AppendString(b []byte, num protowire.Number, s string) []byte {
	if s == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendTag(b, num, protowire.BytesType), s)
}

// SizeUint returns the number of bytes that AppendUint adds.
func SizeUint(num protowire.Number, v uint64) int {
	if v == 0 {
		return 0
	}
	return protowire.SizeTag(num) + protowire.SizeVarint(v)
}

// SizeString returns the number of bytes that AppendString adds.
func SizeString(num protowire.Number, s string) int {
	if s == "" {
		return 0
	}
	return protowire.SizeTag(num) + protowire.SizeBytes(len(s))
}
