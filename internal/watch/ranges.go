package watch

import (
	"cmp"
	"math/rand/v2"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// rangeIndex finds the ranges that contain a key. It is a treap: a search tree, ordered by the
// bounds of the ranges, which random priorities keep balanced. So a change takes O(log n), whatever
// ranges the clients choose.
type rangeIndex struct{ root *rangeNode }

type rangeNode struct {
	subs     []*sub // at least one; all have the same range
	top      string // the largest upper bound in this subtree; "" means no bound
	priority uint32 // no child has a higher one
	left     *rangeNode
	right    *rangeNode
}

func (x *rangeIndex) empty() bool { return x.root == nil }

func (x *rangeIndex) add(s *sub) { x.root = x.root.with(s) }

// remove removes a sub that was added.
func (x *rangeIndex) remove(s *sub) { x.root = x.root.without(s) }

// each calls fn for every range that contains key.
func (x *rangeIndex) each(key string, fn func(*sub)) {
	x.root.visit(key, func(lo string) bool { return lo <= key }, fn)
}

// eachOverlapping calls fn for every range that overlaps r, which must not be empty.
func (x *rangeIndex) eachOverlapping(r wire.Range, fn func(*sub)) {
	x.root.visit(r.Lo, func(lo string) bool { return below(lo, r.Hi) }, fn)
}

// below reports whether a key is below an upper bound.
func below(key, hi string) bool { return hi == "" || key < hi }

// visit calls fn for the ranges that end above from, and whose lower bound is low enough.
func (n *rangeNode) visit(from string, lowEnough func(lo string) bool, fn func(*sub)) {
	for ; n != nil && below(from, n.top); n = n.right {
		n.left.visit(from, lowEnough, fn)
		if !lowEnough(n.bounds().Lo) {
			return
		}
		if below(from, n.bounds().Hi) {
			for _, s := range n.subs {
				fn(s)
			}
		}
	}
}

func (n *rangeNode) bounds() wire.Range { return n.subs[0].r }

func compareRanges(a, b wire.Range) int {
	return cmp.Or(strings.Compare(a.Lo, b.Lo), strings.Compare(a.Hi, b.Hi))
}

// link gives n its children, and returns n.
func (n *rangeNode) link(left, right *rangeNode) *rangeNode {
	n.left, n.right = left, right
	n.top = n.bounds().Hi
	for _, child := range [...]*rangeNode{left, right} {
		if child != nil && n.top != "" && below(n.top, child.top) {
			n.top = child.top
		}
	}
	return n
}

// with adds s to the subtree, and returns its new root.
func (n *rangeNode) with(s *sub) *rangeNode {
	if n == nil {
		return &rangeNode{subs: []*sub{s}, top: s.r.Hi, priority: rand.Uint32()}
	}
	switch order := compareRanges(s.r, n.bounds()); {
	case order < 0:
		left := n.left.with(s)
		if left.priority > n.priority {
			return left.link(left.left, n.link(left.right, n.right))
		}
		return n.link(left, n.right)
	case order > 0:
		right := n.right.with(s)
		if right.priority > n.priority {
			return right.link(n.link(n.left, right.left), right.right)
		}
		return n.link(n.left, right)
	}
	n.subs = append(n.subs, s)
	return n
}

// without removes s from the subtree, and returns its new root.
func (n *rangeNode) without(s *sub) *rangeNode {
	switch order := compareRanges(s.r, n.bounds()); {
	case order < 0:
		return n.link(n.left.without(s), n.right)
	case order > 0:
		return n.link(n.left, n.right.without(s))
	}
	if n.subs = removeSub(n.subs, s); len(n.subs) > 0 {
		return n
	}
	return joinTrees(n.left, n.right)
}

// joinTrees makes one tree of two. All ranges of left come before those of right.
func joinTrees(left, right *rangeNode) *rangeNode {
	switch {
	case left == nil || right == nil:
		return cmp.Or(left, right)
	case left.priority > right.priority:
		return left.link(left.left, joinTrees(left.right, right))
	}
	return right.link(joinTrees(left, right.left), right.right)
}
