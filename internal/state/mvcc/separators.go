package mvcc

import (
	"encoding/binary"
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// separators are the keys between the children of an inner node. They never change, so copies of a
// node share them.
//
// The keys are all over the memory. So a search compares numbers that lie next to each other, and
// reads a key only if its number is equal.
type separators struct {
	keys   []string
	prefix [maxPrefix]byte // all keys begin with prefix[:skip]
	skip   uint8
	heads  [maxInner]uint64 // for each key, the eight bytes after the prefix
}

// maxPrefix is long enough for the keys of Kubernetes, and fills a size class of Go's heap.
const maxPrefix = 71

// newSeparators joins lists of keys in ascending order.
func newSeparators(lists ...[]string) *separators {
	s := &separators{keys: slices.Concat(lists...)}
	if len(s.keys) == 0 {
		return s
	}
	first, last := s.keys[0], s.keys[len(s.keys)-1]
	s.skip = uint8(copy(s.prefix[:], first[:wire.CommonPrefix(first, last)]))
	for i, key := range s.keys {
		s.heads[i] = headOf(key[s.skip:])
	}
	return s
}

// headOf returns the first eight bytes of a key. A smaller head means a smaller key.
func headOf(key string) uint64 {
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
		return len(s.keys)
	}
	head, heads := headOf(key[s.skip:]), s.heads[:len(s.keys)]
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
		if m := (lo + hi) / 2; s.keys[m] <= key {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}
