// Package digest keeps checksums of the state, so that members can compare it at any log index
// without a scan. The checksums are part of the protocol between members: a change needs a new
// version.
package digest

import (
	"github.com/cespare/xxhash/v2"

	"github.com/cairn-kv/cairn/internal/base/ordered"
)

// Sum is a checksum of a sequence of values. That of a set is the sum of those of its items.
type Sum uint64

// Uint adds a number to the sequence.
func (s Sum) Uint(v uint64) Sum {
	const odd = 0x9e3779b97f4a7c15
	s = (s*odd + Sum(v) + 1) * odd
	s = (s ^ s>>32) * odd
	return s ^ s>>29
}

// Text adds a string to the sequence.
func (s Sum) Text(v string) Sum { return s.Uint(xxhash.Sum64String(v)) }

// Bool adds a boolean to the sequence.
func (s Sum) Bool(v bool) Sum {
	if v {
		return s.Uint(1)
	}
	return s.Uint(0)
}

// Short returns the form that members send.
func (s Sum) Short() uint32 { return uint32(s ^ s>>32) }

// Items are the items of a Tree.
type Items[T any] = ordered.Set[T]

// Tree is a B-tree with the checksum of its items. Change it only with Set and Delete.
type Tree[T any] struct {
	Items[T]
	of  func(T) Sum
	sum Sum
}

// NewTree returns an empty tree for one goroutine. of returns the checksum of an item.
func NewTree[T any](less func(a, b T) bool, of func(T) Sum) Tree[T] {
	return Tree[T]{Items: ordered.New(ordered.DefaultDegree, less), of: of}
}

// Set adds or replaces an item.
func (t *Tree[T]) Set(item T) (old T, replaced bool) {
	if old, replaced = t.Items.Set(item); replaced {
		t.sum -= t.of(old)
	}
	t.sum += t.of(item)
	return old, replaced
}

// Delete removes an item.
func (t *Tree[T]) Delete(key T) (old T, found bool) {
	if old, found = t.Items.Delete(key); found {
		t.sum -= t.of(old)
	}
	return old, found
}

// Sum returns the checksum of all items.
func (t *Tree[T]) Sum() Sum { return t.sum }
