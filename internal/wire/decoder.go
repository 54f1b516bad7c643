package wire

import "google.golang.org/protobuf/encoding/protowire"

// Decoder reads the fields of a message by number. As in protobuf, the last of several fields
// with one number counts, and fields of another type than expected are ignored.
type Decoder struct {
	Bytes map[protowire.Number]*[]byte
	Ints  map[protowire.Number]*int64
	// Sub decodes fields that are messages. Several messages with one number are merged.
	Sub map[protowire.Number]func([]byte) bool
}

// Decode reports whether b is a message.
func (d *Decoder) Decode(b []byte) bool {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 || num > protowire.MaxValidNumber {
			return false
		}
		b = b[n:]
		n = protowire.ConsumeFieldValue(num, typ, b)
		if n < 0 {
			return false
		}
		switch typ {
		case protowire.BytesType:
			data, _ := protowire.ConsumeBytes(b)
			if p := d.Bytes[num]; p != nil {
				*p = data
			}
			if sub := d.Sub[num]; sub != nil && !sub(data) {
				return false
			}
		case protowire.VarintType:
			v, _ := protowire.ConsumeVarint(b)
			if p := d.Ints[num]; p != nil {
				*p = int64(v)
			}
		}
		b = b[n:]
	}
	return true
}

// The fields that a Decoder sets, by their numbers.
type (
	ByteFields = map[protowire.Number]*[]byte
	IntFields  = map[protowire.Number]*int64
)
