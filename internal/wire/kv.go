package wire

import (
	"math/bits"
	"unsafe"
)

// KV is one record of a key, encoded as the protobuf message mvccpb.KeyValue. The fields are in
// ascending order, and fields with the value 0 are left out. The same bytes are stored in the
// database, kept in the index, and sent to clients in responses and events. The type is a string
// because a record never changes.
//
// A tombstone is a record that has only a key.
type KV string

// Field tags of mvccpb.KeyValue.
const (
	tagKey     = 1<<3 | 2
	tagCreate  = 2 << 3
	tagMod     = 3 << 3
	tagVersion = 4 << 3
	tagValue   = 5<<3 | 2
	tagLease   = 6 << 3
)

// Fields are the decoded fields of a record. Key and Value share the record's memory.
type Fields struct {
	Key            string
	Value          string
	CreateRevision int64
	ModRevision    int64
	Version        int64
	LeaseID        int64
}

// IsTombstone is KV.IsTombstone for a decoded record.
func (f *Fields) IsTombstone() bool {
	return f.ModRevision == 0 && *f == Fields{Key: f.Key}
}

// MakeKV encodes a record.
func MakeKV(f Fields) KV {
	b := AppendKV(make([]byte, 0, SizeKV(&f)), &f)
	return KV(unsafe.String(unsafe.SliceData(b), len(b)))
}

// SizeKV returns the number of bytes that AppendKV adds.
func SizeKV(f *Fields) int {
	n := sizeBytes(len(f.Key)) + sizeBytes(len(f.Value))
	return n + sizeInt(f.CreateRevision) + sizeInt(f.ModRevision) + sizeInt(f.Version) +
		sizeInt(f.LeaseID)
}

// AppendKV appends the encoding of a record.
func AppendKV(b []byte, f *Fields) []byte {
	if len(f.Key) > 0 {
		b = append(b, tagKey)
		b = appendVarint(b, uint64(len(f.Key)))
		b = append(b, f.Key...)
	}
	b = appendInt(b, tagCreate, f.CreateRevision)
	b = appendInt(b, tagMod, f.ModRevision)
	b = appendInt(b, tagVersion, f.Version)
	if len(f.Value) > 0 {
		b = append(b, tagValue)
		b = appendVarint(b, uint64(len(f.Value)))
		b = append(b, f.Value...)
	}
	return appendInt(b, tagLease, f.LeaseID)
}

// Tombstone returns the record for the deletion of key.
func Tombstone(key string) KV { return MakeKV(Fields{Key: key}) }

// Key returns the record's key. It shares the record's memory.
func (kv KV) Key() string {
	if len(kv) < 2 || kv[0] != tagKey {
		return ""
	}
	if n := int(kv[1]); n < 0x80 {
		return string(kv[2 : 2+n])
	}
	n, w := consumeVarint(string(kv[1:]))
	return string(kv[1+w : 1+w+int(n)])
}

// IsTombstone reports whether the record has only a key. A live record always has a create revision
// as well.
func (kv KV) IsTombstone() bool {
	k := kv.Key()
	return len(kv) == sizeBytes(len(k))
}

// ModRevision returns the record's mod revision, 0 for a tombstone.
func (kv KV) ModRevision() int64 {
	p := kv.afterKey()
	if len(p) > 0 && p[0] == tagCreate {
		_, w := consumeVarint(p[1:])
		p = p[1+w:]
	}
	if len(p) > 0 && p[0] == tagMod {
		v, _ := consumeVarint(p[1:])
		return int64(v)
	}
	return 0
}

func (kv KV) afterKey() string {
	return string(kv[sizeBytes(len(kv.Key())):])
}

// Fields decodes the record without copying it. The record must come from MakeKV or ParseKV.
func (kv KV) Fields() (f Fields) {
	_ = kv.Parse(&f) // the record was checked before
	return f
}

// ParseKV returns bytes from a disk or another member as a record. It returns an error if they are
// not a valid record. Unknown fields are an error, because a record is sent to clients unchanged.
func ParseKV(b []byte) (KV, error) {
	kv := KV(b)
	return kv, kv.Check()
}

// Check returns an error unless the record has a key and is encoded as by AppendKV. Other code
// relies on both: it computes the positions of fields from their sizes, and it uses the address of
// a record, which an empty string may not have.
func (kv KV) Check() error { return kv.Parse(new(Fields)) }

// Parse is Check, and also decodes the record into f.
func (kv KV) Parse(f *Fields) error {
	// A start calls this for each key. So it is one loop without calls.
	*f = Fields{}
	for at, last := 0, byte(0); at < len(kv); {
		tag := kv[at]
		n, end := shortestVarint(string(kv), at+1)
		if n == 0 || tag <= last {
			return errMalformedKV
		}
		at, last = end, tag
		switch {
		case tag == tagCreate:
			f.CreateRevision = int64(n)
		case tag == tagMod:
			f.ModRevision = int64(n)
		case tag == tagVersion:
			f.Version = int64(n)
		case tag == tagLease:
			f.LeaseID = int64(n)
		case n > uint64(len(kv)-at):
			return errMalformedKV
		case tag == tagKey:
			at += int(n)
			f.Key = string(kv[end:at])
		case tag == tagValue:
			at += int(n)
			f.Value = string(kv[end:at])
		default:
			return errMalformedKV
		}
	}
	if f.Key == "" {
		return errMalformedKV
	}
	return nil
}

// shortestVarint reads the varint at a position. It returns 0 for a varint that is cut, too large,
// or longer than it has to be.
func shortestVarint(s string, at int) (n uint64, end int) {
	for unit := uint64(1); uint(at) < uint(len(s)); unit <<= 7 {
		c := uint64(s[at])
		if at++; c < 0x80 {
			if over, last := bits.Mul64(c, unit); over == 0 && last != 0 {
				return n + last, at
			}
			break
		}
		n += (c - 0x80) * unit
	}
	return 0, at
}

// Bytes returns the record as a slice that must not be written.
func (kv KV) Bytes() []byte { return unsafe.Slice(unsafe.StringData(string(kv)), len(kv)) }

// StringBytes returns s as a slice that must not be written.
func StringBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// BytesString returns b as a string; b must not be written afterwards.
func BytesString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// AppendStripped appends the record without its value: the answer to a keys_only range (v3-grpc.md
// section 7).
func (kv KV) AppendStripped(b []byte) []byte {
	f := kv.Fields()
	f.Value = ""
	return AppendKV(b, &f)
}

// StrippedSize is the number of bytes AppendStripped adds.
func (kv KV) StrippedSize() int {
	f := kv.Fields()
	f.Value = ""
	return SizeKV(&f)
}

func appendInt(b []byte, tag byte, v int64) []byte {
	if v == 0 {
		return b
	}
	return appendVarint(append(b, tag), uint64(v))
}

func sizeInt(v int64) int {
	if v == 0 {
		return 0
	}
	return 1 + sizeVarint(uint64(v))
}

func sizeBytes(n int) int {
	if n == 0 {
		return 0
	}
	return 1 + sizeVarint(uint64(n)) + n
}

func sizeVarint(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }

func appendVarint(b []byte, v uint64) []byte {
	for v >= 0x80 {
		b = append(b, byte(v)|0x80)
		v >>= 7
	}
	return append(b, byte(v))
}

// consumeVarint returns the value and its width; width 0 means that s holds no complete varint.
func consumeVarint(s string) (uint64, int) {
	var v uint64
	for i := 0; i < len(s) && i < 10; i++ {
		c := s[i]
		if i == 9 && c > 1 {
			return 0, 0
		}
		v |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			return v, i + 1
		}
	}
	return 0, 0
}

// LeaseID returns the lease the record is attached to, 0 if none. The lease is the record's last
// field.
func (kv KV) LeaseID() int64 {
	p := kv.afterKey()
	for len(p) > 0 {
		v, w := consumeVarint(p[1:])
		tag := p[0]
		p = p[1+w:]
		switch tag {
		case tagValue:
			p = p[v:]
		case tagLease:
			return int64(v)
		}
	}
	return 0
}
