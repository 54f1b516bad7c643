// Package ordered hides a B-tree behind an interface, to keep builds short. Go compiles all methods
// of a generic type again in each package that can reach the type, even through private fields.
// Most packages can reach the state of a member.
package ordered

import "github.com/tidwall/btree"

// Set is a sorted set. Several goroutines may read it while none changes or copies it.
type Set[T any] interface {
	Len() int
	Get(key T) (T, bool)
	// GetAt returns the item at a position, from 0 on.
	GetAt(position int) (T, bool)
	Min() (T, bool)
	// Floor returns the highest item that is not above key.
	Floor(key T) (T, bool)
	// Scan yields all items in ascending order.
	Scan(yield func(T) bool)
	// Ascend is Scan without the items below from.
	Ascend(from T, yield func(T) bool)
	Set(item T) (old T, replaced bool)
	Delete(key T) (old T, found bool)
	// Copy takes constant time. A change of one set is not visible in the other.
	Copy() Set[T]
}

// DefaultDegree suits most sets. With a lower degree, the first change after Copy is cheaper.
const DefaultDegree = 32

// New returns an empty set. A node of its tree has up to 2*degree-1 items.
//
//go:noinline
func New[T any](degree int, less func(a, b T) bool) Set[T] {
	return tree[T]{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true, Degree: degree})}
}

type tree[T any] struct{ *btree.BTreeG[T] }

func (t tree[T]) Copy() Set[T] { return tree[T]{t.BTreeG.Copy()} }

func (t tree[T]) Floor(key T) (item T, found bool) {
	t.Descend(key, func(x T) bool {
		item, found = x, true
		return false
	})
	return item, found
}
