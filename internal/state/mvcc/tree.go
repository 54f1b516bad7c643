package mvcc

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The index is a B+tree. It maps each key to its newest record and to the revisions of its older
// records. Nodes are copied before they are changed, so a view only has to keep the root. Every
// node knows the number and the size of the live keys below it. So counting a range takes O(log n),
// however large the range is.

const (
	maxLeaf  = 23 // items in a leaf
	maxInner = 32 // children of an inner node
	minFill  = 6  // a node with fewer elements is merged with a neighbour
)

// weight is the number of live keys, and the size of these keys and their values.
type weight struct {
	live  int
	bytes int64
}

// weigh returns the weight of one live key with a value.
func weigh(key, value int) weight { return weight{1, int64(key + value)} }

func (w *weight) add(o weight) { *w = weight{w.live + o.live, w.bytes + o.bytes} }

func (w *weight) sub(o weight) { w.add(weight{-o.live, -o.bytes}) }

func (it item) weight() weight {
	if !it.live() {
		return weight{}
	}
	f := it.kv.Fields()
	return weigh(len(f.Key), len(f.Value)+evictedOf(it.kv))
}

type node struct {
	epoch  uint64 // the tree may change the node in place if its own epoch is the same
	weight        // sum of everything below the node
	*items        // noItems, unless the node is a leaf
	// separators and children are only in inner nodes. keys[i] is above all keys of children[i],
	// and not above any key of children[i+1].
	*separators
	children []*node
	mark     *mark // if it is set, the node looks like an empty leaf
}

// newLeaf returns an empty leaf. Its parts are one object, which saves a cache miss.
func newLeaf(epoch uint64) *node {
	both := &struct {
		node  node
		items items
	}{}
	both.node.epoch, both.node.items = epoch, &both.items
	return &both.node
}

// newInner returns an inner node without a weight. Its parts are one object, too.
func newInner(epoch uint64, s *separators, children ...*node) *node {
	both := &struct {
		node     node
		children [maxInner + 1]*node
	}{}
	n := &both.node
	n.epoch, n.items, n.separators = epoch, &noItems, s
	n.children = append(both.children[:0], children...)
	return n
}

func (n *node) leaf() bool { return n.children == nil }

// sum sets the weight of a new inner node.
func (n *node) sum() *node {
	for _, c := range n.children {
		n.add(c.weight)
	}
	return n
}

// tree is the index for its writer. Only one goroutine may use it.
type tree struct {
	root    *node
	epoch   uint64
	records *arena
	leases  Leases
	marked  int // deleted keys that have no tombstone yet
	// path has the nodes from the root to the leaf of the last update. The tree owns them. path is
	// empty after a freeze, and after nodes were split or merged.
	path []*node
}

func newTree(records *arena, leases Leases) tree {
	return tree{root: newLeaf(1), epoch: 1, records: records, leases: leases}
}

// dir returns the directory of the records. It is valid until the next write.
func (t *tree) dir() directory { return t.records.dir.directory }

// peek returns the present index. It is valid until the next write.
func (t *tree) peek() subtree { return subtree{t.root, t.dir()} }

// freeze returns the present index. Later changes copy its nodes first.
func (t *tree) freeze() subtree {
	t.epoch++
	t.forgetPath()
	return subtree{t.root, t.records.dir.freeze()}
}

// own returns n in a form that the tree may change.
func (t *tree) own(n *node) *node {
	switch {
	case n.epoch == t.epoch:
		return n
	case n.mark != nil:
		return t.unmark(n.mark)
	}
	return n.copy(t.epoch)
}

func (n *node) copy(epoch uint64) (c *node) {
	if n.leaf() {
		c = newLeaf(epoch)
		c.copyFrom(n.items)
	} else {
		c = newInner(epoch, n.separators, n.children...)
	}
	c.weight = n.weight
	return c
}

// set replaces the item of a key. The weight of the key must not change.
func (t *tree) set(it item) {
	t.update(it.kv.Key(), func(item) (item, weight) { return it, weight{} })
}

// update replaces the item of key with the result of fn. old is the zero item if the key is new. fn
// also returns the change of the weight.
func (t *tree) update(key string, fn func(old item) (next item, delta weight)) {
	tag := tagOf(key)
	if t.replaceOnPath(key, tag, fn) { // the keys of a txn are often neighbours
		return
	}
	t.forgetPath()
	t.root = t.own(t.root)
	right, sep := t.updateKey(t.root, key, tag, fn)
	if right != nil {
		t.root = newInner(t.epoch, newSeparators([]string{sep}), t.root, right).sum()
	}
}

func (t *tree) forgetPath() {
	clear(t.path)
	t.path = t.path[:0]
}

func (t *tree) addToPath(delta weight) {
	for _, n := range t.path {
		n.add(delta)
	}
}

// replaceOnPath is update for a key in the leaf of t.path. It reports whether the key is there.
func (t *tree) replaceOnPath(key string, tag byte, fn func(item) (item, weight)) bool {
	if len(t.path) == 0 {
		return false
	}
	leaf := t.path[len(t.path)-1]
	i := leaf.lookup(t.dir(), key, tag)
	if i < 0 {
		return false
	}
	it, delta := fn(leaf.item(t.dir(), i))
	leaf.set(i, it)
	t.addToPath(delta)
	return true
}

// updateKey is update below n. If n splits, it returns the new node and their separator.
func (t *tree) updateKey(
	n *node, key string, tag byte, fn func(item) (item, weight),
) (right *node, sep string) {
	t.path = append(t.path, n)
	if n.leaf() {
		if t.replaceOnPath(key, tag, fn) {
			return nil, ""
		}
		i := n.find(t.dir(), key)
		it, delta := fn(item{})
		n.insert(i, tag, it)
		if t.addToPath(delta); n.size() <= maxLeaf {
			return nil, ""
		}
		t.forgetPath()
		return t.splitLeaf(n, i)
	}
	i := n.child(key)
	n.children[i] = t.own(n.children[i])
	if right, sep = t.updateKey(n.children[i], key, tag, fn); right == nil {
		return nil, ""
	}
	n.separators = newSeparators(n.keys[:i], []string{sep}, n.keys[i:])
	n.children = slices.Insert(n.children, i+1, right)
	if len(n.children) <= maxInner {
		return nil, ""
	}
	return t.splitInner(n, i+1)
}

// splitLeaf splits a full leaf. at is the position of the last insert. If that was the last item,
// it alone moves to the new leaf. So the leaves stay full when keys are inserted in ascending
// order, which is how most data is loaded.
func (t *tree) splitLeaf(n *node, at int) (*node, string) {
	cut := n.size() / 2
	if at == n.size()-1 {
		cut = at
	}
	r := newLeaf(t.epoch)
	r.take(n.items, cut)
	for i := range r.size() {
		r.add(r.item(t.dir(), i).weight())
	}
	n.sub(r.weight)
	return r, strings.Clone(r.key(t.dir(), 0))
}

func (t *tree) splitInner(n *node, at int) (*node, string) {
	cut := len(n.children) / 2
	if at == len(n.children)-1 {
		cut = at
	}
	r := newInner(t.epoch, newSeparators(n.keys[cut:]), n.children[cut:]...).sum()
	sep := n.keys[cut-1]
	n.sub(r.weight)
	clear(n.children[cut:])
	n.children, n.separators = n.children[:cut], newSeparators(n.keys[:cut-1])
	return r, sep
}

// remove removes a deleted key from the index.
func (t *tree) remove(key string) {
	if it, ok := t.peek().get(key); !ok || it.live() {
		return
	}
	t.forgetPath()
	t.root = t.own(t.root)
	t.removeBelow(t.root, key)
	for !t.root.leaf() && len(t.root.children) == 1 {
		t.root = t.own(t.root.children[0])
	}
}

func (t *tree) removeBelow(n *node, key string) {
	if n.leaf() {
		if i := n.lookup(t.dir(), key, tagOf(key)); i >= 0 {
			n.remove(i)
		}
		return
	}
	i := n.child(key)
	c := t.own(n.children[i])
	n.children[i] = c
	t.removeBelow(c, key)
	t.rebalance(n, i)
}

// rebalance merges child i of n with a neighbour if it has few elements, and removes it if it is
// empty.
func (t *tree) rebalance(n *node, i int) {
	c := n.children[i]
	if c.size() >= minFill {
		return
	}
	l := i
	if l == len(n.children)-1 {
		l--
	}
	if l < 0 {
		return
	}
	n.children[l], n.children[l+1] = t.own(n.children[l]), t.own(n.children[l+1])
	left, right := n.children[l], n.children[l+1]
	limit := maxInner
	if left.leaf() {
		limit = maxLeaf
	}
	if left.size()+right.size() > limit*3/4 && c.size() > 0 {
		return
	}
	left.add(right.weight)
	if left.leaf() {
		left.take(right.items, 0)
	} else {
		left.separators = newSeparators(left.keys, n.keys[l:l+1], right.keys)
		left.children = append(left.children, right.children...)
	}
	n.children = slices.Delete(n.children, l+1, l+2)
	n.separators = newSeparators(n.keys[:l], n.keys[l+1:])
}

func (n *node) size() int {
	if n.leaf() {
		return n.used
	}
	return len(n.children)
}

// deleteLive replaces every live item in r by the deleted one that fn returns, in ascending order.
func (t *tree) deleteLive(r wire.Range, fn func(item) item) {
	t.root = t.own(t.root)
	t.deleteBelow(t.root, r, fn)
}

func (t *tree) deleteBelow(n *node, r wire.Range, fn func(item) item) (died weight) {
	if n.leaf() {
		for i := n.find(t.dir(), r.Lo); i < n.used; i++ {
			it := n.item(t.dir(), i)
			if r.Hi != "" && it.kv.Key() >= r.Hi {
				break
			}
			if it.live() {
				died.add(it.weight())
				n.set(i, fn(it))
			}
		}
		n.sub(died)
		return died
	}
	for i := n.child(r.Lo); i < len(n.children); i++ {
		if i > 0 && r.Hi != "" && n.keys[i-1] >= r.Hi {
			break
		}
		if n.children[i].live == 0 {
			continue
		}
		c := t.own(n.children[i])
		n.children[i] = c
		died.add(t.deleteBelow(c, r, fn))
	}
	n.sub(died)
	return died
}
