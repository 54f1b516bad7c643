package mvcc

import (
	"encoding/binary"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// separators are the keys between the children of an inner node. They never change, so copies of a
// node share them.
//
// A search compares numbers that lie next to each other, and reads a key only if its number is
// equal. The keys are one object, so the garbage collector has no work for each of them.
type separators struct {
	text   string            // the short keys, one after the other
	long   *[maxInner]string // the other keys, or nil
	count  uint8             // of keys
	skip   uint8
	prefix [maxPrefix]byte      // all keys begin with prefix[:skip]
	heads  [maxInner]uint64     // for each key, the eight bytes after the prefix
	starts [maxInner + 1]uint16 // position of each key in text, and the end of the last one
}

const (
	// maxPrefix is long enough for the keys of Kubernetes, and fills a size class of Go's heap.
	maxPrefix = 94
	// maxShort is the longest key that is copied whenever a child is added or removed.
	maxShort = 256
)

// separatorOf returns the key of a record for newSeparators, which must not keep the record's slab.
func separatorOf(key string) string {
	if len(key) > maxShort {
		return strings.Clone(key)
	}
	return key
}

// newSeparators takes keys in ascending order. It keeps the long ones, and copies the others.
func newSeparators(keys ...string) *separators {
	s := &separators{count: uint8(len(keys))}
	if len(keys) == 0 {
		return s
	}
	first, last := keys[0], keys[len(keys)-1]
	s.skip = uint8(copy(s.prefix[:], first[:wire.CommonPrefix(first, last)]))
	var short [maxInner]string
	for i, key := range keys {
		switch {
		case len(key) <= maxShort:
			short[i] = key
		case s.long == nil:
			s.long = new([maxInner]string)
			fallthrough
		default:
			s.long[i] = key
		}
		s.heads[i], s.starts[i+1] = headOf(key[s.skip:]), s.starts[i]+uint16(len(short[i]))
	}
	s.text = strings.Join(short[:], "")
	return s
}

func (s *separators) key(i int) string {
	if s.long != nil && s.long[i] != "" {
		return s.long[i]
	}
	return s.text[s.starts[i]:s.starts[i+1]]
}

// keys returns a new list of all keys. The compiler can keep it on the stack of the caller.
func (s *separators) keys() []string {
	keys := make([]string, s.count, maxInner)
	for i := range keys {
		keys[i] = s.key(i)
	}
	return keys
}

// headOf returns the first eight bytes of a key. A smaller head means a smaller key.
func headOf(key string) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(wire.StringBytes(key))
	}
	var head [8]byte
	copy(head[:], key)
	return binary.BigEndian.Uint64(head[:])
}

// child returns the position of the child that contains key.
func (s *separators) child(key string) int {
	start, prefix := key[:min(len(key), int(s.skip))], s.prefix[:s.skip]
	if start != string(prefix) {
		if start < string(prefix) {
			return 0
		}
		return int(s.count)
	}
	head, heads := headOf(key[s.skip:]), s.heads[:s.count]
	lo := 0
	for _, h := range heads { // without a jump, so that the processor loads all of them at once
		if h < head {
			lo++
		}
	}
	hi := lo
	for hi < len(heads) && heads[hi] == head {
		hi++
	}
	for lo < hi {
		if m := (lo + hi) / 2; s.key(m) <= key {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}
