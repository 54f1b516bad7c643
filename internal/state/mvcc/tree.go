package mvcc

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The index is a B+tree. It maps each key to its newest record and to the revisions of its older
// records. Nodes are copied before they are changed, so a view only has to keep the root. Every
// node knows the number and the size of the live keys below it. So counting a range takes O(log n),
// however large the range is. A quota thus needs no stored counter, and a new one needs no scan.
//
// tidwall/btree, which the leases use, counts items but not live keys: a deleted key stays in the
// index until a compaction. This tree also skips such keys, and changes a whole range in one step.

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

// tree is the index for its writer. Only one goroutine may use it.
type tree struct {
	root    *node
	epoch   uint64
	records *arena
	leases  Leases
	marked  int // deleted keys that have no tombstone yet
	// path has the places of the nodes from the root to the leaf of the last update. The tree owns
	// these nodes. path is empty after a freeze, and after nodes were split or merged.
	path []**node
}

func newTree(records *arena, leases Leases) tree {
	return tree{root: &newLeaf(1, false).node, epoch: 1, records: records, leases: leases}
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

// own replaces the node at a place by a form that the tree may change, and returns that.
func (t *tree) own(at **node) *node {
	switch n := *at; {
	case n.epoch == t.epoch:
	case n.mark() != nil:
		*at = t.unmark(n.mark())
	default:
		*at = n.clone(t.epoch)
	}
	return *at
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
	right, sep := t.updateKey(&t.root, key, tag, fn)
	if right != nil {
		t.root = newInner(t.epoch, newSeparators(sep), t.root, right).sum()
	}
}

func (t *tree) forgetPath() {
	clear(t.path)
	t.path = t.path[:0]
}

func (t *tree) addToPath(delta weight) {
	for _, at := range t.path {
		(*at).add(delta)
	}
}

// replaceOnPath is update for a key in the leaf of t.path. It reports whether the key is there.
func (t *tree) replaceOnPath(key string, tag byte, fn func(item) (item, weight)) bool {
	if len(t.path) == 0 {
		return false
	}
	at := t.path[len(t.path)-1]
	leaf := (*at).leaf()
	i := leaf.lookup(t.dir(), key, tag)
	if i < 0 {
		return false
	}
	it, delta := fn(leaf.item(t.dir(), i))
	*at = &leaf.set(i, it).node
	t.addToPath(delta)
	return true
}

// updateKey is update below a node. If that splits, it returns the new node and their separator.
func (t *tree) updateKey(
	at **node, key string, tag byte, fn func(item) (item, weight),
) (right *node, sep string) {
	t.path = append(t.path, at)
	if n := t.own(at).inner(); n != nil {
		i := n.child(key)
		if right, sep = t.updateKey(&n.children[i], key, tag, fn); right == nil {
			return nil, ""
		}
		return t.addChild(n, i+1, right, sep)
	}
	if t.replaceOnPath(key, tag, fn) {
		return nil, ""
	}
	l := (*at).leaf()
	i := l.find(t.dir(), key)
	it, delta := fn(item{})
	l = l.insert(i, tag, it)
	*at = &l.node
	if t.addToPath(delta); l.used <= maxLeaf {
		return nil, ""
	}
	t.forgetPath()
	return t.splitLeaf(l, i)
}

// splitLeaf splits a full leaf. at is the position of the last insert. If that was the last item,
// it alone moves to the new leaf. So the leaves stay full when keys are inserted in ascending
// order, which is how most data is loaded.
func (t *tree) splitLeaf(l *leaf, at int) (*node, string) {
	cut := l.used / 2
	if at == l.used-1 {
		cut = at
	}
	r := newLeaf(t.epoch, false).take(l, cut)
	for i := range r.used {
		r.add(r.item(t.dir(), i).weight())
	}
	l.sub(r.weight)
	return &r.node, separatorOf(r.key(t.dir(), 0))
}

// addChild inserts a child and the separator before it. It splits a full node as splitLeaf does.
func (t *tree) addChild(n *inner, at int, child *node, sep string) (*node, string) {
	keys := slices.Insert(n.keys(), at-1, sep)
	if n.children = slices.Insert(n.children, at, child); len(n.children) <= maxInner {
		n.separators = newSeparators(keys...)
		return nil, ""
	}
	cut := len(n.children) / 2
	if at == len(n.children)-1 {
		cut = at
	}
	r := newInner(t.epoch, newSeparators(keys[cut:]...), n.children[cut:]...).sum()
	n.sub(r.weight)
	clear(n.children[cut:])
	n.children, n.separators = n.children[:cut], newSeparators(keys[:cut-1]...)
	return r, keys[cut-1]
}

// remove removes a deleted key from the index.
func (t *tree) remove(key string) {
	if it, ok := t.peek().get(key); !ok || it.live() {
		return
	}
	t.forgetPath()
	t.removeBelow(&t.root, key)
	for n := t.root.inner(); n != nil && len(n.children) == 1; n = t.root.inner() {
		t.root = t.own(&n.children[0])
	}
}

func (t *tree) removeBelow(at **node, key string) {
	n := t.own(at)
	if in := n.inner(); in != nil {
		i := in.child(key)
		t.removeBelow(&in.children[i], key)
		t.rebalance(in, i)
	} else if i := n.leaf().lookup(t.dir(), key, tagOf(key)); i >= 0 {
		*at = &n.leaf().remove(i).node
	}
}

// rebalance merges child i of n with a neighbour if it has few elements, and removes it if it is
// empty.
func (t *tree) rebalance(n *inner, i int) {
	c := n.children[i]
	if c.size() >= minFill || len(n.children) == 1 {
		return
	}
	l := min(i, len(n.children)-2)
	left, right := t.own(&n.children[l]), t.own(&n.children[l+1])
	limit := maxInner
	if c.inner() == nil {
		limit = maxLeaf
	}
	if left.size()+right.size() > limit*3/4 && c.size() > 0 {
		return
	}
	left.add(right.weight)
	if a, b := left.inner(), right.inner(); a != nil {
		a.separators = newSeparators(append(append(a.keys(), n.key(l)), b.keys()...)...)
		a.children = append(a.children, b.children...)
	} else {
		n.children[l] = &left.leaf().take(right.leaf(), 0).node
	}
	n.children = slices.Delete(n.children, l+1, l+2)
	n.separators = newSeparators(slices.Delete(n.keys(), l, l+1)...)
}

// deleteLive replaces every live item in r by the deleted one that fn returns, in ascending order.
// If r is a single key, that key must be live: deleteLive does not check it.
func (t *tree) deleteLive(r wire.Range, fn func(item) item) {
	key, single := r.Single()
	if !single {
		t.deleteBelow(&t.root, r, fn)
		return
	}
	t.update(key, func(it item) (_ item, delta weight) { // it reads no other key
		delta.sub(it.weight())
		return fn(it), delta
	})
}

func (t *tree) deleteBelow(at **node, r wire.Range, fn func(item) item) (died weight) {
	n := t.own(at).inner()
	if n == nil {
		return t.deleteInLeaf(at, r, fn)
	}
	for i := n.child(r.Lo); i < len(n.children); i++ {
		if i > 0 && r.Hi != "" && n.key(i-1) >= r.Hi {
			break
		}
		if n.children[i].live > 0 {
			died.add(t.deleteBelow(&n.children[i], r, fn))
		}
	}
	n.sub(died)
	return died
}

// deleteInLeaf is deleteBelow for a leaf that the tree owns.
func (t *tree) deleteInLeaf(at **node, r wire.Range, fn func(item) item) (died weight) {
	l := (*at).leaf()
	for i := l.find(t.dir(), r.Lo); i < l.used; i++ {
		it := l.item(t.dir(), i)
		if r.Hi != "" && it.kv.Key() >= r.Hi {
			break
		}
		if it.live() {
			died.add(it.weight())
			l = l.set(i, fn(it))
		}
	}
	l.sub(died)
	*at = &l.node
	return died
}
