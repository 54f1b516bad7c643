package wire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
)

var (
	errMalformedKV  = errors.New("wire: malformed key-value record")
	errMalformedRev = errors.New("wire: malformed revision key")
)

// Rev identifies one change of a key. Main is the revision of the transaction. Sub is the
// sub-revision: the position of the change within the transaction, from 0.
type Rev struct {
	Main int64
	Sub  int64
}

// Compare orders revisions.
func (r Rev) Compare(o Rev) int {
	if c := cmp.Compare(r.Main, o.Main); c != 0 {
		return c
	}
	return cmp.Compare(r.Sub, o.Sub)
}

func (r Rev) String() string { return fmt.Sprintf("%d.%d", r.Main, r.Sub) }

// Lengths of a stored revision key (docs/format/db.md).
const (
	RevKeyLen       = 17
	TombstoneKeyLen = 18
	revSeparator    = '_'
	tombstoneMark   = 't'
)

// AppendRevKey appends the 17-byte key of a revision, or the 18-byte key of a tombstone.
func AppendRevKey(b []byte, r Rev, tombstone bool) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(r.Main))
	b = append(b, revSeparator)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Sub))
	if tombstone {
		b = append(b, tombstoneMark)
	}
	return b
}

// ParseRevKey decodes a key that AppendRevKey has made.
func ParseRevKey(b []byte) (r Rev, tombstone bool, err error) {
	if (len(b) != RevKeyLen && len(b) != TombstoneKeyLen) || b[8] != revSeparator {
		return Rev{}, false, errMalformedRev
	}
	if len(b) == TombstoneKeyLen {
		if b[17] != tombstoneMark {
			return Rev{}, false, errMalformedRev
		}
		tombstone = true
	}
	r = Rev{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[9:]))}
	return r, tombstone, nil
}

// Range is an interval of keys, from Lo up to but without Hi. An empty Hi means that there is no
// upper bound.
type Range struct {
	Lo string
	Hi string
}

// One returns the range that contains only key.
func One(key string) Range {
	hi := key + "\x00"
	return Range{hi[:len(key)], hi}
}

// Prefix returns the range of the keys that begin with a prefix.
func Prefix(prefix string) Range {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return Range{prefix, prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return Range{Lo: prefix}
}

// ParseRange returns the range that key and range_end of a request stand for (v3-grpc.md section
// 6).
func ParseRange(key, end []byte) Range {
	switch {
	case len(end) == 0:
		return One(BytesString(key)) // One copies it
	case len(end) == 1 && end[0] == 0:
		return Range{Lo: string(key)}
	default:
		return Range{string(key), string(end)}
	}
}

// Empty reports whether the range can contain no key.
func (r Range) Empty() bool { return r.Hi != "" && r.Hi <= r.Lo }

// Contains reports whether key is in the range.
func (r Range) Contains(key string) bool { return key >= r.Lo && (r.Hi == "" || key < r.Hi) }

// Overlaps reports whether the two ranges can contain a common key.
func (r Range) Overlaps(o Range) bool {
	return !r.Empty() && !o.Empty() && (r.Hi == "" || o.Lo < r.Hi) && (o.Hi == "" || r.Lo < o.Hi)
}

// Intersect returns the range of the keys that are in both ranges.
func (r Range) Intersect(o Range) Range {
	r.Lo = max(r.Lo, o.Lo)
	if r.Hi == "" || o.Hi != "" && o.Hi < r.Hi {
		r.Hi = o.Hi
	}
	return r
}

// Single returns the key of a range that can contain only one key.
func (r Range) Single() (string, bool) {
	n := len(r.Lo)
	if len(r.Hi) == n+1 && r.Hi[n] == 0 && r.Hi[:n] == r.Lo {
		return r.Lo, true
	}
	return "", false
}

// Change is the change of one key at one revision. All watchers of the key share it.
type Change struct {
	Rev  Rev
	KV   KV // the new record, or a tombstone
	Prev KV // the previous record, "" if the key did not exist or if PrevEvicted is set
	// PrevEvicted is the size of the previous value, if that is only on the disk.
	PrevEvicted int
	// If Many is set, the change stands for many, and has no records. Rev is that of the first one.
	// Watchers read such a revision from history, which has each change.
	Many *Deletion
}

// Deletion is the deletion of so many keys that a list of them would keep other writes waiting.
type Deletion struct {
	Range   Range
	Keys    int
	Changes iter.Seq[Change] // one for each key
}

// CountChanges returns how many changes of single keys a list stands for.
func CountChanges(changes []Change) int {
	n := len(changes)
	for i := range changes {
		if many := changes[i].Many; many != nil {
			n += many.Keys - 1
		}
	}
	return n
}

// Deleted reports whether the change is a deletion.
func (c *Change) Deleted() bool { return c.KV.IsTombstone() }

// CommonPrefix returns the number of bytes with which both keys begin.
func CommonPrefix(a, b string) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}
