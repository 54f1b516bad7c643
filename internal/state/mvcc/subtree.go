package mvcc

import "github.com/cairn-kv/cairn/internal/wire"

// subtree is the index, or a part of it, for its readers.
type subtree struct {
	*node
	dir directory // has the records of all its items
}

// below returns the subtree of child i.
func (n subtree) below(i int) subtree { return subtree{n.children[i], n.dir} }

// at returns item i of a leaf.
func (n subtree) at(i int) item { return n.item(n.dir, i) }

// get returns the item of a key.
func (n subtree) get(key string) (item, bool) {
	for !n.leaf() {
		n = n.below(n.child(key))
	}
	if n.mark != nil {
		return n.getMarked(key)
	}
	if i := n.lookup(n.dir, key, tagOf(key)); i >= 0 {
		return n.at(i), true
	}
	return item{}, false
}

// has reports whether a key is live. Unlike get, it makes no tombstone for a key below a mark.
func (n subtree) has(key string) bool {
	for !n.leaf() {
		n = n.below(n.child(key))
	}
	return n.live > 0 && live(n.get(key)) != ""
}

// rank returns the number of live keys below key.
func (n subtree) rank(key string) int {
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
		n = n.below(i)
	}
	for j := range n.find(n.dir, key) {
		if n.at(j).live() {
			sum++
		}
	}
	return sum
}

// count returns the number of live keys in r.
func (n subtree) count(r wire.Range) int {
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
func (n subtree) bytesBefore(key string) (sum int64) {
	for !n.leaf() {
		i := n.child(key)
		for _, c := range n.children[:i] {
			sum += c.bytes
		}
		n = n.below(i)
	}
	for j := range n.find(n.dir, key) {
		sum += n.at(j).weight().bytes
	}
	return sum
}

// bytesIn returns the size of the live keys in r and their values.
func (n subtree) bytesIn(r wire.Range) int64 {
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
func (n subtree) ascend(r wire.Range, liveOnly bool, fn func(item) bool) bool {
	if n.mark != nil && !liveOnly {
		return n.ascendMark(r, fn)
	}
	if n.leaf() {
		if r.Lo == "" {
			n.touch(n.dir)
		}
		for i := n.find(n.dir, r.Lo); i < n.used; i++ {
			if it := n.at(i); r.Hi != "" && it.kv.Key() >= r.Hi || !fn(it) {
				return false
			}
		}
		return true
	}
	for i := n.child(r.Lo); i < len(n.children); i++ {
		if i > 0 && r.Hi != "" && n.keys[i-1] >= r.Hi {
			return false
		}
		if (!liveOnly || n.children[i].live > 0) && !n.below(i).ascend(r, liveOnly, fn) {
			return false
		}
		r.Lo = "" // all later keys are above it, so their leaves need no search
	}
	return true
}

// descend is ascend in descending order, with liveOnly.
func (n subtree) descend(r wire.Range, fn func(item) bool) bool {
	if n.leaf() {
		i := n.used
		if r.Hi != "" {
			i = n.find(n.dir, r.Hi)
		}
		for i--; i >= 0; i-- {
			if it := n.at(i); it.kv.Key() < r.Lo || !fn(it) {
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
		if !n.below(i).descend(r, fn) {
			return false
		}
	}
	return true
}
