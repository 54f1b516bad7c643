package mvcc

import (
	"unsafe"

	"github.com/cairn-kv/cairn/internal/wire"
)

// node is the first field of each inner node, leaf and mark. Its kind tells what follows.
//
// So most leaves have no pointer, and the garbage collector does not read them. An interface would
// do the same, but double the size of the inner nodes that each write copies. Only this file makes
// nodes and converts them.
type node struct {
	epoch  uint64 // the tree may change the node in place if its own epoch is the same
	weight        // sum of everything below the node
	kind   kind   // never changes
}

type kind uint8

const (
	leafKind kind = iota
	historyLeafKind
	innerKind
	markKind
)

// inner is a node with children. Separator i is above all keys of child i, and not above any key
// of child i+1.
type inner struct {
	node
	*separators
	children []*node // a part of slots
	slots    [maxInner + 1]*node
}

// historyLeaf is a leaf whose items may have histories.
type historyLeaf struct {
	leaf
	hists histories
}

// newInner returns an inner node without a weight.
func newInner(epoch uint64, s *separators, children ...*node) *inner {
	n := &inner{node: node{epoch: epoch, kind: innerKind}, separators: s}
	n.children = append(n.slots[:0], children...)
	return n
}

func newLeaf(epoch uint64, withHistories bool) *leaf {
	if withHistories {
		l := new(historyLeaf)
		l.epoch, l.kind = epoch, historyLeafKind
		return &l.leaf
	}
	return &leaf{node: node{epoch: epoch}}
}

func newMark(was *node, first wire.Rev) *node {
	m := &mark{node{kind: markKind}, was, first}
	return &m.node
}

// inner returns nil for a leaf or a mark.
func (n *node) inner() *inner {
	if n.kind != innerKind {
		return nil
	}
	return (*inner)(unsafe.Pointer(n))
}

// mark returns nil for a leaf or an inner node.
func (n *node) mark() *mark {
	if n.kind != markKind {
		return nil
	}
	return (*mark)(unsafe.Pointer(n))
}

// leaf returns noItems for an inner node or a mark.
func (n *node) leaf() *leaf {
	if n.kind != leafKind && n.kind != historyLeafKind {
		return &noItems
	}
	return (*leaf)(unsafe.Pointer(n))
}

// noItems is an empty leaf. It never changes.
var noItems leaf

// histories returns nil if the leaf has no room for them.
func (l *leaf) histories() *histories {
	if l.kind != historyLeafKind {
		return nil
	}
	return &(*historyLeaf)(unsafe.Pointer(l)).hists
}

// size returns the number of children or items.
func (n *node) size() int {
	if in := n.inner(); in != nil {
		return len(in.children)
	}
	return n.leaf().used
}

// clone copies an inner node or a leaf.
func (n *node) clone(epoch uint64) *node {
	if in := n.inner(); in != nil {
		c := newInner(epoch, in.separators, in.children...)
		c.weight = n.weight
		return &c.node
	}
	l := n.leaf()
	return &l.copy(epoch, l.hasHistory()).node
}

// sum sets the weight to that of the children.
func (n *inner) sum() *node {
	n.weight = weight{}
	for _, c := range n.children {
		n.add(c.weight)
	}
	return &n.node
}
