package mvcc

import (
	"bytes"
	"hash/crc32"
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

// item is one key in the index. kv is its newest record, which is in the arena. A deleted key stays
// in the index until its tombstone is compacted.
type item struct {
	kv   wire.KV
	hist *history // nil for a live key with only one record
}

// history holds the revisions of a key's records. Views may share it, so only one change is
// allowed: appending to older, beyond the length that existing views know.
type history struct {
	rev   wire.Rev  // revision of the newest record
	older []version // older records, in ascending order
}

// version identifies an older record of a key. The record itself is in the engine.
type version struct {
	main      int64
	sub       int32
	tombstone bool
}

func (v version) rev() wire.Rev { return wire.Rev{Main: v.main, Sub: int64(v.sub)} }

func (it *item) live() bool { return !it.kv.IsTombstone() }

func (it *item) rev() wire.Rev {
	if it.hist != nil {
		return it.hist.rev
	}
	return wire.Rev{Main: it.kv.ModRevision(), Sub: subOf(it.kv)}
}

func (it *item) newest() version {
	r := it.rev()
	return version{r.Main, int32(r.Sub), !it.live()}
}

// successor returns the item after a change of its key to kv at revision rev.
func (it *item) successor(kv wire.KV, rev wire.Rev) item {
	if it.kv == "" {
		if !kv.IsTombstone() {
			return item{kv: kv} // the record and its header contain the revision
		}
		return item{kv, &history{rev: rev}}
	}
	h := &history{rev: rev}
	if it.hist != nil {
		h.older = it.hist.older
	}
	h.older = append(h.older, it.newest())
	return item{kv, h}
}

// weight is the number of live keys, and the size of these keys and their values.
type weight struct {
	live   int
	bytes  int64
	leased int // live keys that have a lease
}

// weigh returns the weight of one live key with a value.
func weigh(key, value int, lease int64) weight {
	w := weight{live: 1, bytes: int64(key + value)}
	if lease != 0 {
		w.leased = 1
	}
	return w
}

func (w *weight) add(o weight) {
	*w = weight{w.live + o.live, w.bytes + o.bytes, w.leased + o.leased}
}

func (w *weight) sub(o weight) { w.add(weight{-o.live, -o.bytes, -o.leased}) }

func (it *item) weight() weight {
	if !it.live() {
		return weight{}
	}
	f := it.kv.Fields()
	return weigh(len(f.Key), len(f.Value)+evictedOf(it.kv), f.LeaseID)
}

type node struct {
	epoch  uint64 // the tree may change the node in place if its own epoch is the same
	weight        // sum of everything below the node
	items  []item // only in a leaf
	// tags has a hash of the key of each item. The keys are all over the memory, so each key that a
	// search does not read saves a cache miss.
	tags [maxLeaf + 1]byte
	// separators and children are only in inner nodes. keys[i] is above all keys of children[i],
	// and not above any key of children[i+1].
	*separators
	children []*node
	mark     *mark // if it is set, all other fields are zero
}

func (n *node) leaf() bool { return n.children == nil }

// find returns the position of the first item whose key is not below key, and whether it has
// exactly this key.
func (n *node) find(key string) (int, bool) {
	lo, hi := 0, len(n.items)
	for lo < hi {
		m := int(uint(lo+hi) >> 1)
		if n.items[m].kv.Key() < key {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo, lo < len(n.items) && n.items[lo].kv.Key() == key
}

func tagOf(key string) byte { return byte(crc32.Checksum(wire.StringBytes(key), castagnoli)) }

// lookup returns the position of the item with a key and its tag, or -1.
func (n *node) lookup(key string, tag byte) int {
	for i := 0; ; i++ {
		skip := bytes.IndexByte(n.tags[i:len(n.items)], tag)
		if skip < 0 {
			return -1
		}
		if i += skip; n.items[i].kv.Key() == key {
			return i
		}
	}
}

// tree is the index for its writer. Only one goroutine may use it.
type tree struct {
	root     *node
	epoch    uint64
	records  *arena
	marked   int  // deleted keys that have no tombstone yet
	borrowed bool // the nodes and their records belong to another tree
}

func newTree(records *arena) tree { return tree{root: &node{epoch: 1}, epoch: 1, records: records} }

// freeze returns the present root. Later changes copy its nodes first.
func (t *tree) freeze() *node {
	t.epoch++
	return t.root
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

func (n *node) copy(epoch uint64) *node {
	c := &node{epoch: epoch, weight: n.weight, tags: n.tags}
	if n.leaf() {
		c.items = append(make([]item, 0, len(n.items)+1), n.items...)
	} else {
		c.separators = n.separators
		c.children = append(make([]*node, 0, len(n.children)+1), n.children...)
	}
	return c
}

// leafCap returns the capacity for a leaf with n items: a little more than n, and never more than a
// leaf may hold.
func leafCap(n int) int { return min(n+4, maxLeaf+1) }

// get returns the item of a key.
func (n *node) get(key string) (item, bool) {
	for !n.leaf() {
		n = n.children[n.child(key)]
	}
	if n.mark != nil {
		return n.mark.get(key)
	}
	if i := n.lookup(key, tagOf(key)); i >= 0 {
		return n.items[i], true
	}
	return item{}, false
}

// set replaces the item of a key. The weight of the key must not change.
func (t *tree) set(it item) {
	t.update(it.kv.Key(), func(item) (item, weight) { return it, weight{} })
}

// update replaces the item of key with the result of fn. old is the zero item if the key is new. fn
// also returns the change of the weight.
func (t *tree) update(key string, fn func(old item) (next item, delta weight)) {
	t.root = t.own(t.root)
	_, right, sep := t.updateKey(t.root, key, fn)
	if right != nil {
		left := t.root
		sum := left.weight
		sum.add(right.weight)
		t.root = &node{epoch: t.epoch, weight: sum, separators: newSeparators([]string{sep}),
			children: append(make([]*node, 0, maxInner+1), left, right)}
	}
}

func (t *tree) updateKey(
	n *node, key string, fn func(item) (item, weight),
) (delta weight, right *node, sep string) {
	if n.leaf() {
		tag := tagOf(key)
		if i := n.lookup(key, tag); i >= 0 {
			n.items[i], delta = fn(n.items[i])
			n.add(delta)
			return delta, nil, ""
		}
		i, _ := n.find(key)
		copy(n.tags[i+1:], n.tags[i:])
		n.tags[i] = tag
		var it item
		it, delta = fn(item{})
		n.add(delta)
		if len(n.items) == cap(n.items) {
			n.items = append(make([]item, 0, leafCap(len(n.items)+1)), n.items...)
		}
		n.items = slices.Insert(n.items, i, it)
		if len(n.items) <= maxLeaf {
			return delta, nil, ""
		}
		right, sep = t.splitLeaf(n, i)
		return delta, right, sep
	}
	i := n.child(key)
	c := t.own(n.children[i])
	n.children[i] = c
	delta, r, s := t.updateKey(c, key, fn)
	n.add(delta)
	if r == nil {
		return delta, nil, ""
	}
	n.separators = newSeparators(n.keys[:i], []string{s}, n.keys[i:])
	n.children = slices.Insert(n.children, i+1, r)
	if len(n.children) <= maxInner {
		return delta, nil, ""
	}
	right, sep = t.splitInner(n, i+1)
	return delta, right, sep
}

// splitLeaf splits a full leaf. at is the position of the last insert. If that was the last item,
// it alone moves to the new leaf. So the leaves stay full when keys are inserted in ascending
// order, which is how most data is loaded.
func (t *tree) splitLeaf(n *node, at int) (*node, string) {
	cut := len(n.items) / 2
	if at == len(n.items)-1 {
		cut = at
	}
	r := &node{epoch: t.epoch, items: append(make([]item, 0, leafCap(len(n.items)-cut)),
		n.items[cut:]...)}
	copy(r.tags[:], n.tags[cut:])
	for i := range r.items {
		r.add(r.items[i].weight())
	}
	n.sub(r.weight)
	clear(n.items[cut:])
	n.items = n.items[:cut]
	return r, strings.Clone(r.items[0].kv.Key())
}

func (t *tree) splitInner(n *node, at int) (*node, string) {
	cut := len(n.children) / 2
	if at == len(n.children)-1 {
		cut = at
	}
	r := &node{epoch: t.epoch,
		separators: newSeparators(n.keys[cut:]),
		children:   append(make([]*node, 0, maxInner+1), n.children[cut:]...)}
	sep := n.keys[cut-1]
	for _, c := range r.children {
		r.add(c.weight)
	}
	n.sub(r.weight)
	clear(n.children[cut:])
	n.children, n.separators = n.children[:cut], newSeparators(n.keys[:cut-1])
	return r, sep
}

// remove removes a deleted key from the index.
func (t *tree) remove(key string) {
	if it, ok := t.root.get(key); !ok || it.live() {
		return
	}
	t.root = t.own(t.root)
	t.removeBelow(t.root, key)
	for !t.root.leaf() && len(t.root.children) == 1 {
		t.root = t.own(t.root.children[0])
	}
}

func (t *tree) removeBelow(n *node, key string) {
	if n.leaf() {
		if i := n.lookup(key, tagOf(key)); i >= 0 {
			copy(n.tags[i:], n.tags[i+1:])
			n.items = slices.Delete(n.items, i, i+1)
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
		copy(left.tags[len(left.items):], right.tags[:])
		left.items = append(left.items, right.items...)
	} else {
		left.separators = newSeparators(left.keys, n.keys[l:l+1], right.keys)
		left.children = append(left.children, right.children...)
	}
	n.children = slices.Delete(n.children, l+1, l+2)
	n.separators = newSeparators(n.keys[:l], n.keys[l+1:])
}

func (n *node) size() int {
	if n.leaf() {
		return len(n.items)
	}
	return len(n.children)
}

// updateLive calls fn for every live item in r, in ascending order. fn may change the item, and
// returns whether the key is now deleted.
func (t *tree) updateLive(r wire.Range, fn func(*item) (dead bool)) {
	t.root = t.own(t.root)
	t.updateBelow(t.root, r, fn)
}

func (t *tree) updateBelow(n *node, r wire.Range, fn func(*item) bool) (died weight) {
	if n.leaf() {
		i, _ := n.find(r.Lo)
		for ; i < len(n.items) && (r.Hi == "" || n.items[i].kv.Key() < r.Hi); i++ {
			if w := n.items[i].weight(); w.live > 0 && fn(&n.items[i]) {
				died.add(w)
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
		died.add(t.updateBelow(c, r, fn))
	}
	n.sub(died)
	return died
}

// rank returns the number of live keys below key.
func (n *node) rank(key string) int {
	sum := 0
	for !n.leaf() {
		i := n.child(key)
		// Add up the side with fewer children.
		if i <= len(n.children)/2 {
			for _, c := range n.children[:i] {
				sum += c.live
			}
		} else {
			sum += n.live
			for _, c := range n.children[i:] {
				sum -= c.live
			}
		}
		n = n.children[i]
	}
	i, _ := n.find(key)
	for j := range n.items[:i] {
		if n.items[j].live() {
			sum++
		}
	}
	return sum
}

// count returns the number of live keys in r.
func (n *node) count(r wire.Range) int {
	if key, ok := r.Single(); ok {
		if live(n.get(key)) == "" {
			return 0
		}
		return 1
	}
	if r.Empty() {
		return 0
	}
	hi := n.live
	if r.Hi != "" {
		hi = n.rank(r.Hi)
	}
	return hi - n.rank(r.Lo)
}

// bytesBefore returns the size of the live keys below key and their values.
func (n *node) bytesBefore(key string) (sum int64) {
	for !n.leaf() {
		i := n.child(key)
		for _, c := range n.children[:i] {
			sum += c.bytes
		}
		n = n.children[i]
	}
	i, _ := n.find(key)
	for j := range n.items[:i] {
		sum += n.items[j].weight().bytes
	}
	return sum
}

// bytesIn returns the size of the live keys in r and their values.
func (n *node) bytesIn(r wire.Range) int64 {
	if r.Empty() {
		return 0
	}
	hi := n.bytes
	if r.Hi != "" {
		hi = n.bytesBefore(r.Hi)
	}
	return hi - n.bytesBefore(r.Lo)
}

// ascend calls fn for the items of r in ascending order until fn returns false. With liveOnly it
// skips subtrees without live keys; fn may still get deleted keys.
func (n *node) ascend(r wire.Range, liveOnly bool, fn func(*item) bool) bool {
	if n.mark != nil && !liveOnly {
		n = reader().unmark(n.mark)
	}
	if n.leaf() {
		i, _ := n.find(r.Lo)
		for ; i < len(n.items); i++ {
			if r.Hi != "" && n.items[i].kv.Key() >= r.Hi {
				return false
			}
			if !fn(&n.items[i]) {
				return false
			}
		}
		return true
	}
	for i := n.child(r.Lo); i < len(n.children); i++ {
		if i > 0 && r.Hi != "" && n.keys[i-1] >= r.Hi {
			return false
		}
		if liveOnly && n.children[i].live == 0 {
			continue
		}
		if !n.children[i].ascend(r, liveOnly, fn) {
			return false
		}
	}
	return true
}

// descend is ascend in descending order, with liveOnly.
func (n *node) descend(r wire.Range, fn func(*item) bool) bool {
	if n.leaf() {
		i := len(n.items)
		if r.Hi != "" {
			i, _ = n.find(r.Hi)
		}
		for i--; i >= 0; i-- {
			if n.items[i].kv.Key() < r.Lo {
				return false
			}
			if !fn(&n.items[i]) {
				return false
			}
		}
		return true
	}
	i := len(n.children) - 1
	if r.Hi != "" {
		i = n.child(r.Hi)
	}
	for ; i >= 0; i-- {
		if i < len(n.keys) && n.keys[i] <= r.Lo {
			// keys[i] is a lower bound of the next child, so no key of this child is in r.
			return false
		}
		if n.children[i].live == 0 {
			continue
		}
		if !n.children[i].descend(r, fn) {
			return false
		}
	}
	return true
}
