package inspect

import (
	"sort"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// keyspace is the part of a range that a caller may read. Its methods do not know the other keys.
// All of them take O(log n), however many keys there are.
type keyspace struct {
	kv   mvcc.View
	view *machine.View
	r    wire.Range
	parts
	weight
}

// parts are in ascending order, and do not overlap.
type parts []part

// part is one range, and the keys in the parts before it.
type part struct {
	wire.Range
	before weight
}

// weight is a number of keys, and the size of these keys and their values.
type weight struct {
	keys  int
	bytes int64
}

func (w weight) minus(o weight) weight { return weight{w.keys - o.keys, w.bytes - o.bytes} }
func (w weight) plus(o weight) weight  { return weight{w.keys + o.keys, w.bytes + o.bytes} }

// newKeyspace returns the part of r that is also in one of the readable ranges.
func newKeyspace(v *machine.View, readable []wire.Range, r wire.Range) *keyspace {
	k := &keyspace{kv: v.KV, view: v, r: r}
	first := sort.Search(len(readable), func(i int) bool {
		return readable[i].Hi == "" || readable[i].Hi > r.Lo
	})
	for _, one := range readable[first:] {
		if r.Hi != "" && one.Lo >= r.Hi {
			break
		}
		p := part{one.Intersect(r), k.weight}
		if p.Empty() {
			continue
		}
		k.parts = append(k.parts, p)
		k.weight = k.plus(k.weigh(p.Range))
	}
	return k
}

func (k *keyspace) weigh(r wire.Range) weight { return weight{k.kv.Count(r), k.kv.Bytes(r)} }

// before returns the weight of all keys below key.
func (k *keyspace) before(key string) weight {
	i := sort.Search(len(k.parts), func(i int) bool { return k.parts[i].Lo >= key })
	if i == 0 {
		return weight{}
	}
	p := k.parts[i-1]
	if p.Hi != "" && p.Hi <= key {
		if i == len(k.parts) {
			return k.weight
		}
		return k.parts[i].before
	}
	return p.before.plus(k.weigh(wire.Range{Lo: p.Lo, Hi: key}))
}

// in returns the weight of the keys in a range.
func (k *keyspace) in(r wire.Range) weight {
	if r.Empty() {
		return weight{}
	}
	hi := k.weight
	if r.Hi != "" {
		hi = k.before(r.Hi)
	}
	return hi.minus(k.before(r.Lo))
}

// at returns the record of key number n, or "" if there are fewer keys.
func (k *keyspace) at(n int) mvcc.Entry {
	i := sort.Search(len(k.parts), func(i int) bool { return k.parts[i].before.keys > n }) - 1
	if i < 0 {
		return ""
	}
	return k.kv.At(k.parts[i].Range, n-k.parts[i].before.keys)
}

// atByte returns the record with byte number n, or "" if there are fewer bytes.
func (k *keyspace) atByte(n int64) mvcc.Entry {
	i := sort.Search(len(k.parts), func(i int) bool { return k.parts[i].before.bytes > n }) - 1
	if i < 0 {
		return ""
	}
	return k.kv.AtByte(k.parts[i].Range, n-k.parts[i].before.bytes)
}

// each calls fn for the records from key on in ascending order, until fn returns false.
func (k *keyspace) each(from string, fn func(mvcc.Entry) bool) {
	more := true
	for _, p := range k.parts {
		if r := p.Intersect(wire.Range{Lo: from}); more && !r.Empty() {
			k.kv.Each(r, func(kv mvcc.Entry) bool {
				more = fn(kv)
				return more
			})
		}
	}
}

// has reports whether the caller may read a key.
func (p parts) has(key string) bool {
	i := sort.Search(len(p), func(i int) bool { return p[i].Lo > key }) - 1
	return i >= 0 && p[i].Contains(key)
}

// shownPart returns the readable part of a watched range that has keys in common with asked.
func (p parts) shownPart(watched, asked wire.Range) (_ wire.Range, visible bool) {
	common := watched.Intersect(asked)
	i := sort.Search(len(p), func(i int) bool { return p[i].Hi == "" || p[i].Hi > common.Lo })
	if common.Empty() || i == len(p) || !p[i].Overlaps(common) {
		return wire.Range{}, false
	}
	return p[i].Intersect(watched), true
}

// covers reports whether the caller may read the whole range.
func (k *keyspace) covers(r wire.Range) bool {
	i := sort.Search(len(k.parts), func(i int) bool { return k.parts[i].Lo > r.Lo }) - 1
	if i < 0 || !k.parts[i].Contains(r.Lo) {
		return false
	}
	hi := k.parts[i].Hi
	return hi == "" || r.Hi != "" && r.Hi <= hi
}
