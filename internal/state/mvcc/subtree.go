package mvcc

import "github.com/cairn-kv/cairn/internal/wire"

// subtree is the index, or a part of it, for its readers.
type subtree struct {
	*node
	dir directory // has the records of all its items
}

// below returns the subtree of child i.
func (n subtree) below(i int) subtree { return subtree{n.inner().children[i], n.dir} }

// at returns item i of a leaf.
func (n subtree) at(i int) item { return n.leaf().item(n.dir, i) }

// get returns the item of a key.
func (n subtree) get(key string) (item, bool) {
	for in := n.inner(); in != nil; in = n.inner() {
		n = n.below(in.child(key))
	}
	if n.mark() != nil {
		return n.getMarked(key)
	}
	if i := n.leaf().lookup(n.dir, key, tagOf(key)); i >= 0 {
		return n.at(i), true
	}
	return item{}, false
}

// has reports whether a key is live. Unlike get, it makes no tombstone for a key below a mark.
func (n subtree) has(key string) bool {
	for in := n.inner(); in != nil; in = n.inner() {
		n = n.below(in.child(key))
	}
	return n.live > 0 && live(n.get(key)) != ""
}

// rank returns the number of live keys below key.
func (n subtree) rank(key string) int {
	sum := 0
	for in := n.inner(); in != nil; in = n.inner() {
		i := in.child(key)
		// Add up the side with fewer children.
		if i <= len(in.children)/2 {
			for _, c := range in.children[:i] {
				sum += c.live
			}
		} else {
			sum += n.live
			for _, c := range in.children[i:] {
				sum -= c.live
			}
		}
		n = n.below(i)
	}
	for j := range n.leaf().find(n.dir, key) {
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
	for in := n.inner(); in != nil; in = n.inner() {
		i := in.child(key)
		for _, c := range in.children[:i] {
			sum += c.bytes
		}
		n = n.below(i)
	}
	for j := range n.leaf().find(n.dir, key) {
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
	if n.mark() != nil && !liveOnly {
		return n.ascendMark(r, fn)
	}
	in, l := n.inner(), n.leaf()
	if in == nil {
		if r.Lo == "" {
			l.touch(n.dir)
		}
		for i := l.find(n.dir, r.Lo); i < l.used; i++ {
			if it := n.at(i); r.Hi != "" && it.kv.Key() >= r.Hi || !fn(it) {
				return false
			}
		}
		return true
	}
	for i := in.child(r.Lo); i < len(in.children); i++ {
		if i > 0 && r.Hi != "" && in.key(i-1) >= r.Hi {
			return false
		}
		if (!liveOnly || in.children[i].live > 0) && !n.below(i).ascend(r, liveOnly, fn) {
			return false
		}
		r.Lo = "" // all later keys are above it, so their leaves need no search
	}
	return true
}

// descend is ascend in descending order, with liveOnly.
func (n subtree) descend(r wire.Range, fn func(item) bool) bool {
	in, l := n.inner(), n.leaf()
	if in == nil {
		i := l.used
		if r.Hi != "" {
			i = l.find(n.dir, r.Hi)
		}
		for i--; i >= 0; i-- {
			if it := n.at(i); it.kv.Key() < r.Lo || !fn(it) {
				return false
			}
		}
		return true
	}
	i := len(in.children) - 1
	if r.Hi != "" {
		i = in.child(r.Hi)
	}
	for ; i >= 0; i-- {
		if i < len(in.children)-1 && in.key(i) <= r.Lo {
			// Separator i is above all keys of this child, so none of them is in r.
			return false
		}
		if in.children[i].live == 0 {
			continue
		}
		if !n.below(i).descend(r, fn) {
			return false
		}
	}
	return true
}
